/* plan.c: generates, reads, writes and shrinks fault plans. */
#include "tests/simulator/faults/world.h"

#include "tests/simulator/platform/private.h"

#include <inttypes.h>

enum { FIRST_MS = 20000, MAINNET_SCALE = 6 /* its outage timeouts are this much longer */ };
enum {
    UPLOAD_MS = 40000,         /* longer than an upload takes */
    SICKNESS_NOTICE_MS = 30000 /* the network must pass over a node that has been sick for this long */
};

const char *occurrence_name(enum occurrence o)
{
#define X(name) #name,
    static const char *const names[] = {OCCURRENCE_LIST(X)};
#undef X
    return names[o];
}

/* fault_kinds() if there is none. */
static uint32_t fault_named(const char *name)
{
    uint32_t kind = 0;
    while (kind < fault_kinds() && strcmp(fault_name(kind), name) != 0) kind++;
    return kind;
}

/* ---- from a seed ---- */

static uint32_t below(uint64_t *random, uint64_t bound)
{
    return (uint32_t)(random_mix(++*random) % bound);
}

static uint32_t any_kind(uint64_t *random, const struct plan *p, bool honest)
{
    uint32_t all = 0, kind = 0;
    for (uint32_t i = 0; i < fault_kinds(); i++) all += fault_weight(i, p, honest);
    SIM_CHECK(all, "no fault fits the plan");
    for (uint32_t left = below(random, all); left >= fault_weight(kind, p, honest); kind++) left -= fault_weight(kind, p, honest);
    return kind;
}

static void add_fault(struct plan *p, uint32_t kind, uint64_t from_ms, uint64_t to_ms, uint32_t who)
{
    p->faults[p->fault_cnt++] = (struct planned){kind, from_ms, to_ms, who};
}

/* Of ten plans, seven run the newest protocol and one an older one.  Two upgrade to the newest: one from its
 * predecessor, and one from any version.  Returns true for those. */
static bool choose_version(struct plan *p, uint64_t *random)
{
    enum { FROM_PREVIOUS = 4, FROM_ANY = 7, OLDER = 9 };
    uint64_t turn = (p->seed + p->seed / 10) % 10; /* so that each gets odd and even seeds */
    if (turn == FROM_PREVIOUS) p->version = newest_version() - 1;
    if (turn == FROM_ANY || turn == OLDER) p->version = 1 + below(random, newest_version() - 1);
    return turn == FROM_PREVIOUS || turn == FROM_ANY;
}

/* A fourth node falls sick, and an upload is timed before any other fault begins.  The sickness lasts into
 * those.  Returns when they may begin. */
static uint64_t add_sick_node(struct plan *p, uint64_t *random)
{
    static const char *const kinds[] = {"disk_full",  "capacity_full", "read_only", "behind",
                                        "clock_fast", "clock_slow",    "emptied"};
    uint32_t kind = fault_named(kinds[below(random, sizeof kinds / sizeof *kinds)]);
    uint64_t upload_ms = UPLOAD_MS + SICKNESS_NOTICE_MS, end_ms = upload_ms + 2 * UPLOAD_MS;
    p->nodes++;
    add_fault(p, kind, UPLOAD_MS, end_ms + below(random, 3 * MINUTE), 0);
    add_fault(p, fault_named("timed_upload"), upload_ms, upload_ms, 0);
    p->expected |= 1u << OCCURS_timed_upload;
    return end_ms;
}

/* Most plans have an outage, and the other faults cluster around it.  Nobody misuses a key in a plan with an odd seed, which
 * allows stricter checks. */
void plan_make(struct plan *p, uint64_t seed)
{
    uint64_t random = random_mix(seed);
    *p = (struct plan){.seed = seed, .mainnet = seed % 3 == 0};
    bool upgrades = choose_version(p, &random);
    p->committee = seed % 8 == 5 && !upgrades && p->version != 1 ? 3 : 0;
    p->nodes = p->version == 1 ? 0 : 3;
    uint64_t scale = p->mainnet ? MAINNET_SCALE : 1;
    uint64_t from = FIRST_MS + below(&random, 40 * SECOND), away = (MINUTE + below(&random, 200 * SECOND)) * scale;
    if (!p->version && below(&random, 2)) from += add_sick_node(p, &random);
    if (below(&random, 8))
        add_fault(p, fault_named(below(&random, 3) ? "outage" : "cut"), from, from + away, 0);
    for (uint32_t left = 5 + below(&random, 5); left; left--) {
        uint64_t at = from - 10 * SECOND + below(&random, away + MINUTE * scale);
        uint64_t lasts = (5 * SECOND + below(&random, MINUTE)) * scale;
        uint32_t kind = any_kind(&random, p, seed % 2);
        add_fault(p, kind, at, at + lasts, below(&random, 1 << 30));
    }
    if (!upgrades) return;
    uint64_t at = below(&random, from + away);
    add_fault(p, fault_named("upgrade"), at, at, 0);
    p->expected |= 1u << OCCURS_upgraded;
}

/* ---- as text ---- */

void plan_write(const struct plan *p, FILE *to)
{
    (void)fprintf(to, "seed %" PRIu64 "\nnodes %u\ncommittee %u\nmainnet %u\n", p->seed, p->nodes,
                  p->committee, p->mainnet);
    if (p->version) (void)fprintf(to, "version %u\n", p->version);
    for (const struct planned *f = p->faults; f < p->faults + p->fault_cnt; f++)
        (void)fprintf(to, "fault %s %" PRIu64 " %" PRIu64 " %u\n", fault_name(f->kind), f->from_ms, f->to_ms, f->who);
    for (enum occurrence o = 0; o < OCCURRENCES; o++)
        if (p->expected >> o & 1) (void)fprintf(to, "expect %s\n", occurrence_name(o));
}

static bool read_line(struct plan *p, const char *line)
{
    char name[32];
    struct planned f;
    if (line[0] == '#' || line[0] == '\n' || sscanf(line, "seed %" SCNu64, &p->seed) == 1) return true;
    if (sscanf(line, "nodes %u", &p->nodes) == 1) return p->nodes <= PLAN_NODES;
    if (sscanf(line, "committee %u", &p->committee) == 1) return p->committee <= PLAN_COMMITTEE;
    if (sscanf(line, "version %u", &p->version) == 1) return p->version <= newest_version();
    if (sscanf(line, "mainnet %u", &p->mainnet) == 1) return p->mainnet <= 1;
    if (sscanf(line, "expect %31s", name) == 1) {
        enum occurrence o = 0;
        while (o < OCCURRENCES && strcmp(occurrence_name(o), name) != 0) o++;
        p->expected |= 1u << o;
        return o < OCCURRENCES;
    }
    if (sscanf(line, "fault %31s %" SCNu64 " %" SCNu64 " %u", name, &f.from_ms, &f.to_ms, &f.who) != 4) return false;
    f.kind = fault_named(name);
    if (f.kind == fault_kinds() || p->fault_cnt == PLAN_FAULTS || f.to_ms < f.from_ms) return false;
    p->faults[p->fault_cnt++] = f;
    return true;
}

void plan_read(struct plan *p, const char *path)
{
    char text[256];
    FILE *file = path ? fopen(path, "r") : NULL;
    SIM_CHECK(file, "cannot read the plan %s", path ? path : "in SIM_PLAN");
    *p = (struct plan){.seed = 0};
    for (uint32_t line = 1; fgets(text, sizeof text, file); line++) SIM_CHECK(read_line(p, text), "%s:%u: invalid line", path, line);
    (void)fclose(file);
}

/* ---- shrinking ---- */

void plan_shrink(struct plan *p, bool (*fails)(const struct plan *p))
{
    struct plan smaller;
    for (uint32_t i = p->fault_cnt; i-- > 0;) {
        smaller = *p;
        memmove(&smaller.faults[i], &smaller.faults[i + 1], (--smaller.fault_cnt - i) * sizeof *smaller.faults);
        if (fails(&smaller)) *p = smaller;
    }
    smaller = *p;
    smaller.nodes = 0;
    if (p->nodes && fails(&smaller)) *p = smaller;
    for (uint32_t i = 0; i < p->fault_cnt; i++)
        for (smaller = *p; smaller.faults[i].to_ms - smaller.faults[i].from_ms > 4 * SECOND; *p = smaller) {
            smaller.faults[i].to_ms -= (smaller.faults[i].to_ms - smaller.faults[i].from_ms) / 2;
            if (!fails(&smaller)) break;
        }
}
