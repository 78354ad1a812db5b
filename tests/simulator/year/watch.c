/* watch.c: compares the state roots that followers compute at each checkpoint, and collects their warnings. */
#include "tests/simulator/year/year.h"

#include <ctype.h>
#include <stdio.h>

enum { ROOTS = 4096, KINDS_MAX = 200, KIND_CAP = 110 };

static struct {
    uint64_t sequence;
    uint8_t root[32];
} roots[ROOTS];
static uint64_t compared_at[DAEMONS_MAX], comparisons, due_ms;

static struct {
    char text[KIND_CAP];
    uint64_t cnt;
} kinds[KINDS_MAX];
static uint32_t kind_cnt;

/* The start of a line, with # for each word that has a digit. */
static void kind_of(const char *line, char out[KIND_CAP])
{
    size_t len = 0;
    while (*line && len + 1 < KIND_CAP) {
        size_t word = strspn(line, "0123456789abcdef.");
        bool number = strcspn(line, "0123456789") < word && (!len || !isalpha((unsigned char)out[len - 1]));
        out[len++] = (char)(number ? '#' : *line);
        line += number ? word : 1;
    }
    out[len] = 0;
}

static void on_line(struct machine *m, const char *line)
{
    char kind[KIND_CAP];
    uint32_t i = 0;
    SIM_CHECK(strncmp(line, "error", 5) != 0 || m->disk_full || m->read_only, "%s logged an error", m->name);
    if (strncmp(line, "warn", 4) != 0) return;
    kind_of(line, kind);
    while (i < kind_cnt && strcmp(kinds[i].text, kind) != 0) i++;
    if (i == KINDS_MAX) return;
    if (i == kind_cnt) memcpy(kinds[kind_cnt++].text, kind, sizeof kind);
    kinds[i].cnt++;
}

void watch_begin(void)
{
    memset(roots, 0, sizeof roots);
    memset(compared_at, 0, sizeof compared_at);
    memset(kinds, 0, sizeof kinds);
    comparisons = due_ms = kind_cnt = 0;
    sim.on_line = on_line;
}

static void compare_root(uint32_t index)
{
    const struct daemon *d = network.daemons[index];
    uint64_t sequence;
    uint8_t root[32];
    if (!daemon_host(d) || !dsdn_follow_attestable(daemon_host(d)->follower.follow, &sequence, root)) return;
    if (sequence == compared_at[index]) return;
    compared_at[index] = sequence;
    size_t slot = sequence / 1000 % ROOTS;
    if (roots[slot].sequence == sequence) {
        SIM_CHECK(dsdn_equal32(root, roots[slot].root), "%s has another root after batch %llu", d->machine->name,
                  (unsigned long long)sequence);
        comparisons++;
    }
    roots[slot].sequence = sequence;
    memcpy(roots[slot].root, root, 32);
}

void watch_step(void)
{
    if (sim.now_ms < due_ms) return;
    due_ms = sim.now_ms + HOUR;
    for (uint32_t i = 0; i < network.daemon_cnt; i++) compare_root(i);
}

void watch_end(void)
{
    SIM_CHECK(comparisons, "no roots were compared");
    printf("%6llu  roots compared at checkpoints\nwarnings:\n", (unsigned long long)comparisons);
    for (uint32_t i = 0; i < kind_cnt; i++) printf("%6llu  %s\n", (unsigned long long)kinds[i].cnt, kinds[i].text + strlen("warn  "));
}
