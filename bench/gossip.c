/* gossip.c: how long a message takes to reach 99 % of 1,000 peers that run the gossip layer on a simulated network
 * (tests/support/wide_net.h): 8 outbound links each, 5 to 100 ms one way, uplinks of 100 Mbit/s and, for 30 %, 20 Mbit/s.
 *
 *     bench-gossip [PEERS [SEED]]
 *
 * Time is simulated, so the figures are the same on every machine.  It needs 2 GiB of memory.  Exit 3 when a target is missed. */
#include "tests/support/gossip_net.h"

enum { SIZES = 3, LIMIT_MS = 2000, TREE_ROUNDS = 4 };

static const struct size {
    const char *name;
    uint32_t len, model_ms;
    double ratio_max; /* 0: only LIMIT_MS applies */
} sizes[SIZES] = {{"8 KiB", 8 << 10, 165, 2}, {"256 KiB", 256 << 10, 940, 0}, {"1.5 MiB", 1536 << 10, 1260, 1.4}};

static bool missed;

/* The columns are those of bench/peers. */
static void row(const char *name, const char *what, double ours, double yardstick, const char *unit, double most)
{
    char figure[64], other[16] = "", ratio[16] = "", target[24] = "";
    int decimals = *unit ? 0 : 2;
    (void)snprintf(figure, sizeof figure, "gossip, %s: %s", name, what);
    if (yardstick > 0) (void)snprintf(other, sizeof other, "%.0f", yardstick), (void)snprintf(ratio, sizeof ratio, "%.2f", ours / yardstick);
    if (most > 0) (void)snprintf(target, sizeof target, "<= %.*f %s", decimals, most, unit);
    printf("%-44s %9.*f %9s %-6s %6s  %-14s %s\n", figure, decimals, ours, other, unit, ratio, target, most <= 0 ? "" : ours <= most ? "met" : "missed");
    (void)fflush(stdout);
    missed |= most > 0 && ours > most;
}

static void open_with_tree(uint64_t seed, uint32_t peers)
{
    crowd_open(seed, peers, 1);
    for (int i = 0; i < TREE_ROUNDS; i++) (void)crowd_spread(1024);
}

static void measure(const struct size *size, uint64_t seed, uint32_t peers)
{
    crowd_open(seed, peers, 1);
    row(size->name, "the very first message", crowd_spread(size->len).ms, 0, "ms", LIMIT_MS);
    crowd_close();

    open_with_tree(seed, peers);
    const struct spread quiet = crowd_spread(size->len);
    row(size->name, "at 99 %; the model", quiet.ms, size->model_ms, "ms", size->ratio_max > 0 ? size->ratio_max * size->model_ms : LIMIT_MS);
    row(size->name, "copies received", quiet.copies, 0, "", 1.15);
    row(size->name, "all bytes, in bodies", quiet.bytes, 0, "", 1.15);
    crowd_close();

    open_with_tree(seed, peers);
    crowd_kill_percent(30);
    const struct spread killed = crowd_spread(size->len);
    row(size->name, "30 % killed just before", killed.ms, quiet.ms, "ms", LIMIT_MS);
    row(size->name, "copies then", killed.copies, 0, "", 0);
    crowd_close();

    /* Each peer has 8 links from strangers, two of each kind. */
    open_with_tree(seed, peers);
    for (uint32_t i = 0; i < peers / 10; i++) {
        static const unsigned kinds[] = {WITHHOLDS, INVENTS, GRABS, GRABS};
        crowd_dial(crowd_add_stranger(kinds[i % 4]), 80, peers);
    }
    crowd_run(800);
    for (uint32_t i = 3; i < crowd.stranger_cnt; i += 4) crowd.strangers[i]->host->deaf = true;
    row(size->name, "under floods; quiet", crowd_spread(size->len).ms, quiet.ms, "ms", 2.0 * quiet.ms);
    crowd_close();
}

int main(int argc, char **argv)
{
    unsigned long peers = argc > 1 ? strtoul(argv[1], NULL, 10) : 1000, seed = argc > 2 ? strtoul(argv[2], NULL, 10) : 1;
    if (argc > 3 || peers < 100 || peers > 1000 || dsdn_sign_self_test(NULL)) {
        (void)fprintf(stderr, "usage: bench-gossip [PEERS [SEED]], with 100 to 1,000 peers\n");
        return 1;
    }
    for (const struct size *size = sizes; size < sizes + SIZES; size++) measure(size, seed, (uint32_t)peers);
    return missed ? 3 : 0;
}
