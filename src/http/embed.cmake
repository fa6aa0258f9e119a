# Writes OUTPUT, a C++ file that defines console_files() with all files of FOLDER.
file(GLOB names RELATIVE ${FOLDER} ${FOLDER}/*)
set(rows "")
foreach(name ${names})
  file(READ ${FOLDER}/${name} content)
  string(APPEND rows "{\"${name}\", R\"console_file(${content})console_file\"},\n")
endforeach()
file(WRITE ${OUTPUT} "#include \"http/console_files.h\"
namespace cobnut::http {
std::span<const ConsoleFile> console_files() {
static const ConsoleFile kFiles[] = {
${rows}};
return kFiles;
}
}
")
