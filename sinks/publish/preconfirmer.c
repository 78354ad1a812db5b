#include "sinks/publish/preconfirmer.h"

#include "log/hash_table.h"

#include <assert.h>
#include <stdlib.h>

struct member {
    struct group *group;
    struct dsdn_preconfirmation_entry entry;
    struct dsdn_view changes;
    uint32_t path_len;
    const uint8_t *path; /* in the group's `paths` */
};

/* One allocation, with the outcomes and then the changes behind the members. */
struct group {
    uint64_t record, origin_lag_max, ran_ms;
    struct dsdn_header header;
    bool is_open; /* it counts as such */
    bool is_in_doubt;
    uint8_t *paths; /* NULL until it is released, like the next two */
    struct dsdn_preconfirmation_terms terms;
    uint8_t signature[64];
    uint32_t cnt;
    struct member members[];
};

/* The groups are in the order of their records, and so of their batches.  The released ones come first, and
 * those in doubt last. */
struct dsdn_preconfirmer {
    const struct dsdn_sign_key *key;
    struct dsdn_buffer groups;
    size_t released_cnt, sure_cnt;
    struct dsdn_preconfirmation_group signing;
    struct dsdn_preconfirmer_stats stats;
    struct dsdn_hash_table members; /* by transaction */
};

static struct group **groups_of(const struct dsdn_preconfirmer *pc)
{
    return (void *)pc->groups.bytes;
}

static size_t count_of(const struct dsdn_preconfirmer *pc)
{
    return pc->groups.len / sizeof(struct group *);
}

static uint64_t by_height_of(const struct group *g)
{
    return g->header.origin.height + g->origin_lag_max;
}

int dsdn_preconfirmer_new(const struct dsdn_sign_key *key, struct dsdn_preconfirmer **out,
                          struct dsdn_error *error)
{
    struct dsdn_preconfirmer *pc = *out = calloc(1, sizeof *pc);
    if (!pc) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for preconfirmations");
    pc->key = key;
    return DSDN_OK;
}

/* ---- leaving ---- */

static void free_group(struct dsdn_preconfirmer *pc, struct group *g)
{
    for (struct member *m = g->members; m < g->members + g->cnt; m++)
        dsdn_hash_table_remove(&pc->members, m->entry.transaction, 32, (uintptr_t)m);
    if (g->is_open) pc->stats.open -= g->cnt;
    free(g->paths);
    free(g);
}

/* Removes the groups from `first` on.  The open ones among them have lapsed. */
static void cut(struct dsdn_preconfirmer *pc, size_t first)
{
    for (size_t i = first; i < count_of(pc); i++) {
        struct group *g = groups_of(pc)[i];
        if (g->is_open) pc->stats.lapsed += g->cnt;
        free_group(pc, g);
    }
    pc->groups.len = first * sizeof(struct group *);
    if (pc->released_cnt > first) pc->released_cnt = first;
    if (pc->sure_cnt > first) pc->sure_cnt = first;
}

void dsdn_preconfirmer_free(struct dsdn_preconfirmer *pc)
{
    if (!pc) return;
    cut(pc, 0);
    dsdn_buffer_free(&pc->groups);
    dsdn_hash_table_free(&pc->members);
    dsdn_preconfirmation_group_free(&pc->signing);
    free(pc);
}

void dsdn_preconfirmer_doubt(struct dsdn_preconfirmer *pc)
{
    for (size_t i = 0; i < pc->sure_cnt; i++) groups_of(pc)[i]->is_in_doubt = true;
    pc->sure_cnt = 0;
}

static bool is_kept(const struct dsdn_preconfirmation_entry *entry, const struct dsdn_prepared *batch)
{
    uint8_t id[32];
    if (entry->bundle >= batch->bundle_cnt) return false;
    const struct dsdn_prepared_bundle *b = &batch->bundles[entry->bundle];
    dsdn_bundle_message(batch->batch.header.genesis, &b->bundle, id);
    return dsdn_equal32(id, entry->transaction) && b->op_cnt == entry->outcome_cnt &&
           memcmp(batch->outcomes + b->first_op, entry->outcomes, b->op_cnt * sizeof *entry->outcomes) == 0;
}

void dsdn_preconfirmer_applied(struct dsdn_preconfirmer *pc, const struct dsdn_prepared *batch, bool is_own)
{
    const uint64_t sequence = batch->batch.header.sequence;
    struct group **groups = groups_of(pc);
    size_t gone = 0;
    for (; gone < count_of(pc) && groups[gone]->header.sequence <= sequence; gone++) {
        struct group *g = groups[gone];
        const bool is_its_batch = g->header.sequence == sequence;
        uint32_t kept = 0;
        for (uint32_t i = 0; is_its_batch && i < g->cnt; i++) kept += is_kept(&g->members[i].entry, batch);
        assert(kept == g->cnt || !is_own || !is_its_batch || g->is_in_doubt);
        if (g->is_open) {
            pc->stats.kept += kept;
            pc->stats.lapsed += g->cnt - kept;
        }
        free_group(pc, g);
    }
    if (gone) memmove((void *)groups, (void *)(groups + gone), (count_of(pc) - gone) * sizeof *groups);
    pc->groups.len -= gone * sizeof *groups;
    pc->released_cnt -= gone < pc->released_cnt ? gone : pc->released_cnt;
    pc->sure_cnt -= gone < pc->sure_cnt ? gone : pc->sure_cnt;
}

/* The later groups stand on the first. */
void dsdn_preconfirmer_expire(struct dsdn_preconfirmer *pc, uint64_t height)
{
    if (count_of(pc) && !pc->sure_cnt && by_height_of(groups_of(pc)[0]) < height) cut(pc, 0);
}

/* ---- adding ---- */

static void count_as_open(struct dsdn_preconfirmer *pc, struct group *g)
{
    if (!g->is_open) pc->stats.open += g->cnt;
    g->is_open = true;
}

static struct group *new_group(const struct dsdn_group_run *run)
{
    size_t outcome_cnt = 0, changes_len = 0;
    for (uint32_t i = 0; i < run->cnt; i++) outcome_cnt += run->entries[i].outcome_cnt;
    for (uint32_t i = 0; run->changes && i < run->cnt; i++) changes_len += run->changes[i].len;
    struct group *g =
        malloc(sizeof *g + run->cnt * sizeof *g->members + outcome_cnt * sizeof(uint32_t) + changes_len);
    if (!g) return NULL;
    *g = (struct group){.record = run->record,
                        .origin_lag_max = run->origin_lag_max,
                        .ran_ms = run->ran_ms,
                        .header = *run->header,
                        .cnt = run->cnt};
    uint32_t *outcomes = (void *)(g->members + run->cnt);
    for (uint32_t i = 0; i < run->cnt; i++) {
        const struct dsdn_preconfirmation_entry *entry = &run->entries[i];
        g->members[i] = (struct member){.group = g, .entry = *entry};
        g->members[i].entry.outcomes =
            memcpy(outcomes, entry->outcomes, entry->outcome_cnt * sizeof *outcomes);
        outcomes += entry->outcome_cnt;
    }
    uint8_t *room = (uint8_t *)outcomes;
    for (uint32_t i = 0; run->changes && i < run->cnt; i++) {
        const struct dsdn_view changes = run->changes[i];
        if (!changes.len) continue;
        g->members[i].changes = (struct dsdn_view){memcpy(room, changes.bytes, changes.len), changes.len};
        room += changes.len;
    }
    return g;
}

int dsdn_preconfirmer_add(struct dsdn_preconfirmer *pc, const struct dsdn_group_run *run,
                          struct dsdn_error *error)
{
    assert(run->cnt && (!pc->sure_cnt || groups_of(pc)[pc->sure_cnt - 1]->record < run->record));
    if (pc->sure_cnt < count_of(pc) && groups_of(pc)[pc->sure_cnt]->record == run->record) {
        groups_of(pc)[pc->sure_cnt++]->is_in_doubt = false;
        return DSDN_OK;
    }
    cut(pc, pc->sure_cnt); /* the publisher has gone another way */
    struct group *g = new_group(run);
    if (!g || !dsdn_hash_table_reserve(&pc->members, (size_t)pc->members.cnt + run->cnt) ||
        dsdn_buffer_add(&pc->groups, (const uint8_t *)&g, sizeof(struct group *), NULL)) {
        free(g);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %u preconfirmations", run->cnt);
    }
    pc->sure_cnt++;
    for (struct member *m = g->members; m < g->members + g->cnt; m++)
        dsdn_hash_table_add(&pc->members, m->entry.transaction, 32, (uintptr_t)m);
    if (run->is_resumed) count_as_open(pc, g);
    return DSDN_OK;
}

/* ---- giving ---- */

static int sign(struct dsdn_preconfirmer *pc, struct group *g, struct dsdn_error *error)
{
    struct dsdn_preconfirmation one;
    int rc = DSDN_OK;
    size_t depth = 0;
    dsdn_preconfirmation_group_clear(&pc->signing);
    for (uint32_t i = 0; !rc && i < g->cnt; i++)
        rc = dsdn_preconfirmation_group_add(&pc->signing, &g->members[i].entry, error);
    if (!rc)
        rc = dsdn_preconfirmation_group_sign(&pc->signing, &g->header, g->origin_lag_max, pc->key, error);
    if (rc) return rc;

    while ((size_t)1 << depth < g->cnt) depth++;
    g->paths = malloc(32 * depth * g->cnt + 1);
    if (!g->paths) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %u preconfirmations", g->cnt);
    for (uint32_t i = 0; i < g->cnt; i++) {
        dsdn_preconfirmation_group_get(&pc->signing, i, &one);
        assert(one.path_len <= depth);
        g->members[i].path_len = one.path_len;
        g->members[i].path = memcpy(g->paths + 32 * depth * i, one.path, 32 * (size_t)one.path_len);
    }
    g->terms = pc->signing.terms;
    memcpy(g->signature, pc->signing.signature, sizeof g->signature);
    return DSDN_OK;
}

int dsdn_preconfirmer_release(struct dsdn_preconfirmer *pc, uint64_t record, bool *any,
                              struct dsdn_error *error)
{
    *any = false;
    for (; pc->released_cnt < pc->sure_cnt && groups_of(pc)[pc->released_cnt]->record <= record;
         pc->released_cnt++) {
        struct group *g = groups_of(pc)[pc->released_cnt];
        const int rc = sign(pc, g, error);
        if (rc) return rc;
        count_as_open(pc, g);
        pc->stats.given += g->cnt;
        *any = true;
    }
    return DSDN_OK;
}

static const struct member *find(const struct dsdn_preconfirmer *pc, const uint8_t id[32])
{
    const struct member *newest = NULL;
    DSDN_HASH_TABLE_FIND(found, &pc->members, id, 32) {
        const struct member *m = found.item;
        if (dsdn_equal32(m->entry.transaction, id)) newest = m;
    }
    return newest && !newest->group->is_in_doubt ? newest : NULL;
}

bool dsdn_preconfirmer_holds(const struct dsdn_preconfirmer *pc, const uint8_t id[32])
{
    return find(pc, id) != NULL;
}

bool dsdn_preconfirmer_find(const struct dsdn_preconfirmer *pc, const uint8_t id[32],
                            struct dsdn_preconfirmation *out)
{
    const struct member *m = find(pc, id);
    if (!m || !m->group->paths) return false;
    if (!out) return true;
    out->terms = m->group->terms;
    out->entry = m->entry;
    out->path_len = m->path_len;
    memcpy(out->path, m->path, 32 * (size_t)m->path_len);
    memcpy(out->signature, m->group->signature, sizeof out->signature);
    return true;
}

struct dsdn_view dsdn_preconfirmer_changes(const struct dsdn_preconfirmer *pc, const uint8_t id[32])
{
    const struct member *m = find(pc, id);
    return m ? m->changes : (struct dsdn_view){};
}

struct dsdn_preconfirmer_stats dsdn_preconfirmer_stats(const struct dsdn_preconfirmer *pc)
{
    struct dsdn_preconfirmer_stats stats = pc->stats;
    if (!stats.open) return stats;
    size_t first = 0;
    while (!groups_of(pc)[first]->is_open) first++;
    stats.oldest_ms = groups_of(pc)[first]->ran_ms;
    stats.oldest_by_height = by_height_of(groups_of(pc)[first]);
    return stats;
}
