// What search indexes can make of the columns of a table. Pure.
#pragma once

#include <string>

#include "base/bytes.h"
#include "store_program/sql/table.h"
#include "store_protocol/column_types.h"

namespace cobnut::store_program {

// By the name of the type's output function, which a domain shares with its base type.
ColumnType::Kind kind_of_postgres_output(Bytes function);
ColumnType::Kind kind_of_sqlite_declaration(Bytes declared);

TypedColumns typed_columns_of(const SqlTable& table);
// What follows SCHEMA in an FT.CREATE for these columns, quoted for redis-cli. It may be empty.
std::string proposed_schema(const TypedColumns& columns);

}  // namespace cobnut::store_program
