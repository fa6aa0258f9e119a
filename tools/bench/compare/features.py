"""What compression, maps and stores save and cost."""
import contextlib
import statistics

from ..clients import load
from ..report.figures import Figure, Table, relative
from ..rows import compression, maps, stores
from .run import Run


def compressed_values(run: Run) -> list[Table]:
    keys = run.keys
    cached_keys = max(run.keys // 10, 50_000)  # a smaller cache would not hold an empty peer
    setups = [(run.ours, compression.ON)] + [(kind, []) for kind in run.kinds]
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(kind.server(core=load.SERVER_CORE, options=options)) for kind, options in setups]
        sizes = [compression.bytes_per_key(server, keys) for server in servers]
        gets, sets = compression.get_and_set_us(servers, run.client("exchanges"), run.turns, keys, run.amount(12_000))
    percents = [compression.hit_percent(kind, options, cached_keys) for kind, options in setups]
    value_bytes = statistics.mean(len(compression.record(number)) for number in range(keys))
    cache_mb = cached_keys * compression.CACHE_BYTES_PER_KEY / 1e6
    figures = [Figure("bytes of resident memory per key", sizes),
               Figure("GET, no pipeline: µs of server CPU", gets), Figure("SET, no pipeline: µs of server CPU", sets),
               Figure(f"% of reads that hit, Zipf 0.99 over {cached_keys:,} keys in {cache_mb:g} MB", percents)]
    return [Table("compression", f"{keys:,} JSON values of {value_bytes:.0f} bytes on average", figures,
                  ["Cobnut, compressed", *(kind.name for kind in run.kinds)])]


def with_maps(run: Run) -> list[Table]:
    ours, operations, hashes = run.ours, load.whole_rounds(run.amount(160_000), 16), run.keys // 5
    figures = [Figure(f"{command} with 31 maps, pipeline depth 16: relative server CPU", relative(costs))
               for command, costs in maps.get_and_set_us(ours, run.turns, run.keys, operations).items()]
    figures.append(Figure("SET that evicts, pipeline depth 16: µs of server CPU",
                          maps.evict_us(ours, run.turns, run.keys, operations)))
    figures.append(Figure(f"a function changes each of {hashes:,} hashes: seconds",
                          maps.fcall_seconds(ours, run.client("scan_calls"), run.rounds, hashes)))
    return [Table("maps", "Cobnut", figures, ["with maps", "without"])]


def flood(run: Run) -> list[Table]:
    setups = {"in a map of 20 MB": maps.TWO_MAPS, "no maps, `allkeys-lfu`": ["--maxmemory-policy", "allkeys-lfu"]}
    figures = [Figure(case, [100 * maps.hit_ratio(run.ours, run.client("read_through"), run.at_most(1_500_000),
                                                  has_flood, options) for options in setups.values()])
               for case, has_flood in (("alone", False), ("during a flood of other keys", True))]
    return [Table("flood", "% of reads that hit, `maxmemory 64mb`", figures, list(setups))]


def with_stores(run: Run) -> list[Table]:
    ours, rows, operations = run.ours, run.amount(40_000), load.whole_rounds(run.amount(160_000), 16)
    with stores.database_with(rows) as database:
        figures = [Figure("GET that hits, pipeline depth 16: relative server CPU",
                          relative(stores.hit_us(ours, database, run.turns, run.keys, operations))),
                   Figure("misses per second",
                          stores.miss_rates(ours, database, run.client("store_misses"), run.rounds, rows)),
                   Figure("rows written per second", stores.write_rates(ours, database, run.rounds, 2 * operations))]
    return [Table("stores", "Cobnut and PostgreSQL", figures, ["with a store", "without"])]
