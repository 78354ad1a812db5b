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

/* The kinds that a plan draws from, and how often. */
struct menu {
    uint32_t weights[FAULT_KINDS_MAX], sum;
};

/* A few kinds meet each other more often than all would, and no frequent fault hides what a rare one needs.  A kind
 * is chosen with `percent` for each unit of its weight. */
static struct menu draw_menu(uint64_t *random, const struct plan *p, enum fault_use use, uint32_t percent)
{
    struct menu m = {.sum = 0};
    while (!m.sum)
        for (uint32_t i = 0; i < fault_kinds(); i++) {
            uint32_t weight = fault_weight(i, p, use);
            m.sum += m.weights[i] = below(random, 100) < percent * weight ? weight : 0;
        }
    return m;
}

static uint32_t any_kind(uint64_t *random, const struct menu *m)
{
    uint32_t kind = 0;
    for (uint32_t left = below(random, m->sum); left >= m->weights[kind]; kind++) left -= m->weights[kind];
    return kind;
}

static void add_fault(struct plan *p, uint32_t kind, uint64_t from_ms, uint64_t to_ms, uint32_t who)
{
    p->faults[p->fault_cnt++] = (struct planned){kind, from_ms, to_ms, who};
}

/* Of ten plans, seven run the newest protocol and one an older one.  Two upgrade to the newest: one from its
 * predecessor, and one from any version.  Returns true for those. */
static bool choose_version(struct plan *p, uint64_t *random, uint64_t number)
{
    enum { FROM_PREVIOUS = 4, FROM_ANY = 7, OLDER = 9 };
    uint64_t turn = (number + number / 10) % 10; /* so that each gets odd and even numbers */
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

/* Lost and misused keys, upgrades and backups: their repair may take hours by design, so no fault stays.
 * Most of these plans have an outage, and the other faults cluster around it.  Nobody misuses a key in a plan with an odd
 * number, which allows stricter checks. */
static void plan_disasters(struct plan *p, uint64_t *random, uint64_t number)
{
    p->mainnet = number % 3 == 0;
    bool upgrades = choose_version(p, random, number), honest = number % 2;
    p->committee = number % 8 == 5 && !upgrades && p->version != 1 ? 3 : 0;
    p->nodes = p->version == 1 ? 0 : 3;
    uint64_t scale = p->mainnet ? MAINNET_SCALE : 1;
    uint64_t from = FIRST_MS + below(random, 40 * SECOND), away = (MINUTE + below(random, 200 * SECOND)) * scale;
    if (!p->version && below(random, 2)) from += add_sick_node(p, random);
    if (below(random, 8)) add_fault(p, fault_named(below(random, 3) ? "outage" : "cut"), from, from + away, 0);
    const struct menu menu = draw_menu(random, p, honest ? FAULT_HONEST : FAULT_MISUSES, 15 + below(random, 35));
    for (uint32_t left = 5 + below(random, 5); left; left--) {
        uint64_t at = from - 10 * SECOND + below(random, away + MINUTE * scale);
        uint64_t lasts = (5 * SECOND + below(random, MINUTE)) * scale;
        uint32_t kind = any_kind(random, &menu);
        add_fault(p, kind, at, at + lasts, below(random, 1 << 30));
    }
    if (!upgrades) return;
    uint64_t at = below(random, from + away);
    add_fault(p, fault_named("upgrade"), at, at, 0);
    p->expected |= 1u << OCCURS_upgraded;
}

/* Faults that pass, and one that stays.  With hosts and short periods, the spare gets its power and the first drawn committee
 * forms around the same time. */
static void plan_storm(struct plan *p, uint64_t *random, bool hosts)
{
    p->hosts = hosts;
    p->committee = !hosts && below(random, 3) == 0 ? PLAN_COMMITTEE : 0;
    p->mainnet = below(random, 2);
    p->nodes = below(random, 8) ? 0 : 3;
    uint64_t from = below(random, p->mainnet ? 20 * SECOND : 2 * MINUTE), storm = 20 * SECOND + below(random, 80 * SECOND);
    if (!below(random, 4)) { /* long enough for fallback to begin, and the storm meets that */
        uint64_t wait = p->mainnet ? 270 * SECOND : 20 * SECOND;
        add_fault(p, fault_named(below(random, 2) ? "outage" : "cut"), from, from + wait + below(random, storm + MINUTE), 0);
        from += wait;
    }
    const struct menu menu = draw_menu(random, p, FAULT_PASSES, 3 + below(random, 15));
    for (uint32_t left = 4 + below(random, 9); left; left--) {
        uint64_t at = from + below(random, storm), lasts = SECOND + below(random, storm);
        uint32_t kind = any_kind(random, &menu);
        add_fault(p, kind, at, at + lasts, below(random, 1 << 30));
    }
    const struct menu tolerated = draw_menu(random, p, FAULT_STAYS, 100);
    uint32_t kind = any_kind(random, &tolerated);
    uint64_t at = from + below(random, storm * 3 / 4);
    add_fault(p, kind, at, PLAN_STAYS, below(random, 1 << 30));
    if (below(random, 3)) add_fault(p, fault_named("jitter"), from, from + storm, UINT32_MAX); /* real nodes are seldom in step */
}

void plan_make(struct plan *p, uint64_t seed)
{
    uint64_t random = random_mix(seed);
    *p = (struct plan){.seed = seed};
    if (seed % 4)
        plan_storm(p, &random, seed % 2);
    else
        plan_disasters(p, &random, seed / 4);
}

const struct planned *plan_lasting(const struct plan *p)
{
    for (const struct planned *f = p->faults; f < p->faults + p->fault_cnt; f++)
        if (f->to_ms == PLAN_STAYS) return f;
    return NULL;
}

/* ---- as text ---- */

void plan_write(const struct plan *p, FILE *to)
{
    (void)fprintf(to, "seed %" PRIu64 "\nhosts %u\nnodes %u\ncommittee %u\nmainnet %u\n", p->seed, p->hosts, p->nodes,
                  p->committee, p->mainnet);
    if (p->version) (void)fprintf(to, "version %u\n", p->version);
    for (const struct planned *f = p->faults; f < p->faults + p->fault_cnt; f++) {
        char end[24] = "-";
        if (f->to_ms != PLAN_STAYS) (void)snprintf(end, sizeof end, "%" PRIu64, f->to_ms);
        (void)fprintf(to, "fault %s %" PRIu64 " %s %u\n", fault_name(f->kind), f->from_ms, end, f->who);
    }
    for (enum occurrence o = 0; o < OCCURRENCES; o++)
        if (p->expected >> o & 1) (void)fprintf(to, "expect %s\n", occurrence_name(o));
}

static bool read_line(struct plan *p, const char *line)
{
    char name[32];
    struct planned f = {.to_ms = PLAN_STAYS};
    if (line[0] == '#' || line[0] == '\n' || sscanf(line, "seed %" SCNu64, &p->seed) == 1) return true;
    if (sscanf(line, "hosts %u", &p->hosts) == 1) return p->hosts <= 1;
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
    bool stays = sscanf(line, "fault %31s %" SCNu64 " - %u", name, &f.from_ms, &f.who) == 3;
    if (stays ? plan_lasting(p) != NULL : sscanf(line, "fault %31s %" SCNu64 " %" SCNu64 " %u", name, &f.from_ms, &f.to_ms, &f.who) != 4)
        return false;
    f.kind = fault_named(name);
    if (f.kind == fault_kinds() || p->fault_cnt == PLAN_FAULTS || f.to_ms < f.from_ms) return false;
    if (stays && !fault_weight(f.kind, p, FAULT_STAYS)) return false;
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
        for (smaller = *p; p->faults[i].to_ms != PLAN_STAYS && smaller.faults[i].to_ms - smaller.faults[i].from_ms > 4 * SECOND; *p = smaller) {
            smaller.faults[i].to_ms -= (smaller.faults[i].to_ms - smaller.faults[i].from_ms) / 2;
            if (!fails(&smaller)) break;
        }
}
