#include "products/storage/remote/usage.h"

#include "log/bucket_objects.h"
#include "roles/amount.h"
#include "roles/chain/price.h"
#include "roles/dsdn.h"
#include "roles/gas/queries.h"
#include "roles/storage/deposit.h"

#include <assert.h>
#include <sys/param.h>

#define DAY_MS   DSDN_DAY_MS
#define BURST_MS (DAY_MS / 2) /* writes within this time are one job */

enum {
    DAY_S = 86400,
    WINDOW_DAYS = 7, /* rows outlast their deletion by so long */
    SEAL_WINDOW_DAYS = 30,
    PAUSES = 3,      /* after so many of its usual pauses, a writer counts as stopped */
    OUTLIER = 3,     /* the dearest day counts as at most so many times the next */
    SLACK_SHARE = 8, /* a snapshot extends a volume by this part of its term more than it needs */
    BUCKET_TAG_LEN = 16,
    COMMITS_MODULUS =
        1 << 27,            /* keeps a container's size below that of its empty slots, so it costs nothing */
    SIZE_OF_NO_COMMITS = 2, /* earlier releases write the size 1 */
};

/* What a night of few changes does. */
enum { NIGHT_COMMITS = 3, LOCKED_NIGHT_COMMITS = 4, NIGHT_EXTENSIONS = 1 };
enum { KEPT_CHUNKS = 3 }; /* until its lock ends: the volume, the seal and the snapshot's commit */

/* ---- rows ---- */

static bool is_seal(const struct dsdn_row_object *o)
{
    return bucket_is_container(o->root) && o->chunk_count && o->has_manifest;
}

static bool holds_packs(const struct dsdn_row_object *o)
{
    return bucket_is_container(o->root) && o->chunk_count && !o->has_manifest;
}

static const uint8_t *bucket_tag(const struct dsdn_row_object *o)
{
    static const uint8_t single_files[BUCKET_TAG_LEN];
    if (!bucket_is_object(o->root)) return single_files;
    return o->root + (bucket_is_head(o->root) ? 8 : 16);
}

static int compare_groups(const struct dsdn_row_object *a, const struct dsdn_row_object *b)
{
    int order = memcmp(a->owner, b->owner, 32);
    return order ? order : memcmp(bucket_tag(a), bucket_tag(b), BUCKET_TAG_LEN);
}

int usage_compare(const void *a, const void *b)
{
    const struct dsdn_row_object *x = a, *y = b;
    int order = compare_groups(x, y);
    if (!order) order = (x->declared_ms > y->declared_ms) - (x->declared_ms < y->declared_ms);
    return order ? order : memcmp(x->object, y->object, 32);
}

struct usage_rows usage_group(const struct dsdn_row_object *items, size_t cnt)
{
    struct usage_rows group = {items, 1};
    assert(cnt);
    while (group.cnt < cnt && compare_groups(items, items + group.cnt) == 0) group.cnt++;
    return group;
}

#define EACH_ROW(o, rows)                                                                                    \
    for (const struct dsdn_row_object *o = (rows).items; (o) < (rows).items + (rows).cnt; (o)++)

static uint64_t size_after_commits(uint64_t commits)
{
    return SIZE_OF_NO_COMMITS + commits % COMMITS_MODULUS;
}

uint64_t usage_container_size(const struct dsdn_row_object *head)
{
    return size_after_commits(head ? head->life + UINT64_C(1) : 0);
}

/* ---- fees ---- */

/* The usual lengths of payloads. */
enum { OBJECT_LEN = 112, CHUNK_LEN = 110, DELETE_LEN = 34, LOCK_LEN = 52 };

static uint64_t transaction_fee(const struct payer *p)
{
    return payer_fee(p, 0);
}

static uint64_t event_fee(const struct payer *p, uint32_t event, uint32_t len)
{
    return payer_fee(p, payer_event_gas(event, len)) - transaction_fee(p);
}

/* A network without deposits charges for rows. */
static uint64_t rows_fee(const struct payer *p, uint64_t rows)
{
    const struct dsdn_state *s = follower_state(p->follower);
    return dsdn_storage_row_price(s, rows) - dsdn_row_deposit(s, rows);
}

static uint64_t chunk_fee(const struct payer *p, uint8_t copies)
{
    return event_fee(p, dsdn_EVENT_chunk_declared, CHUNK_LEN) + rows_fee(p, 2U + copies) +
           dsdn_proof_fee(follower_state(p->follower)) * copies;
}

/* With its transaction, and its deletion. */
static uint64_t object_fee(const struct payer *p, uint32_t chunks, uint8_t copies)
{
    uint64_t own = transaction_fee(p) + event_fee(p, dsdn_EVENT_object_declared, OBJECT_LEN) +
                   event_fee(p, dsdn_EVENT_delete_requested, DELETE_LEN) + rows_fee(p, 1);
    return dsdn_capped_add(own, dsdn_capped_mul(chunks, chunk_fee(p, copies)));
}

/* One transaction declares a pack, the next moves the head, and the pack is deleted later. */
static uint64_t commit_fee(const struct payer *p, uint8_t copies)
{
    return object_fee(p, 1, copies) + transaction_fee(p) +
           event_fee(p, dsdn_EVENT_delete_requested, DELETE_LEN);
}

/* It is declared with its first pack. */
static uint64_t container_fee(const struct payer *p)
{
    return object_fee(p, 0, 0) - transaction_fee(p);
}

static uint64_t lock_fee(const struct payer *p)
{
    return event_fee(p, dsdn_EVENT_object_locked, LOCK_LEN) + dsdn_row_price(follower_state(p->follower), 1);
}

static uint64_t deposit_of(const struct payer *p, uint64_t chunks, uint8_t copies)
{
    return dsdn_row_deposit(follower_state(p->follower), 1 + chunks * (2U + copies));
}

struct usage usage_of_night(const struct payer *p, uint8_t copies, bool locks)
{
    const uint64_t commits = locks ? LOCKED_NIGHT_COMMITS : NIGHT_COMMITS;
    struct usage night = {.fees = commits * commit_fee(p, copies) + container_fee(p),
                          .deposits = deposit_of(p, commits, copies)};
    if (!locks) return night;
    const uint64_t volume_or_seal = object_fee(p, 1, copies) + transaction_fee(p) + lock_fee(p);
    night.fees += 2 * volume_or_seal + NIGHT_EXTENSIONS * lock_fee(p);
    night.deposits += 2 * deposit_of(p, 1, copies);
    return night;
}

/* ---- the recent past ---- */

struct group {
    const struct payer *payer;
    const struct dsdn_state *state;
    struct usage_rows rows;
    uint64_t now_ms;
    const struct dsdn_row_object *head, *container, *seal; /* the newest; the seal is locked.  NULL: none */
};

typedef bool row_test(const struct group *g, const struct dsdn_row_object *o);

/* The time from the end of one job to the end of the last, so that it holds whole periods of a schedule. */
struct span {
    uint64_t after_ms, last_ms; /* equal: nothing recurs */
};

static bool has_stopped(const struct group *g, uint64_t last_ms, uint64_t pause_ms)
{
    return dsdn_capped_sub(g->now_ms, last_ms) > PAUSES * MAX(pause_ms, DAY_MS);
}

static struct span recent_span(const struct group *g, row_test *counts)
{
    uint64_t last_ms = 0, older_ms = 0, first_ms = 0, after_ms = 0, previous_ms = 0, pause_ms = 0;
    EACH_ROW(o, g->rows)
    {
        if (counts(g, o)) last_ms = o->declared_ms;
    }
    EACH_ROW(o, g->rows)
    {
        if (!counts(g, o)) continue;
        if (o->declared_ms + WINDOW_DAYS * DAY_MS + BURST_MS < last_ms) {
            older_ms = o->declared_ms;
            continue;
        }
        if (!first_ms) first_ms = previous_ms = o->declared_ms;
        if (o->declared_ms <= first_ms + BURST_MS) after_ms = o->declared_ms;
        pause_ms = MAX(pause_ms, o->declared_ms - previous_ms);
        previous_ms = o->declared_ms;
    }
    const bool is_rare = after_ms == last_ms && older_ms;
    if (is_rare) after_ms = older_ms;
    if (has_stopped(g, last_ms, is_rare ? last_ms - older_ms : pause_ms)) after_ms = last_ms;
    return (struct span){after_ms, last_ms};
}

static uint64_t per_day(uint64_t amount, struct span span)
{
    return dsdn_mul_div(amount, DAY_MS, MAX(span.last_ms - span.after_ms, BURST_MS));
}

/* ---- files, volumes and seals ---- */

static bool is_whole_write(const struct group *g, const struct dsdn_row_object *o)
{
    (void)g;
    return o->chunk_count && !holds_packs(o);
}

static uint64_t write_fees(const struct group *g)
{
    const struct span span = recent_span(g, is_whole_write);
    uint64_t days[WINDOW_DAYS + 1] = {0}, counted[WINDOW_DAYS + 1] = {0}, most = 0, next = 0, sum = 0;
    EACH_ROW(o, g->rows)
    {
        if (!is_whole_write(g, o) || o->declared_ms + BURST_MS < span.after_ms) continue;
        uint64_t fee = object_fee(g->payer, o->chunk_count, o->rf);
        if (o->locked_ms || g->seal)
            fee = dsdn_capped_add(fee, transaction_fee(g->payer) + lock_fee(g->payer));
        const uint64_t age = MIN((span.last_ms - o->declared_ms + BURST_MS) / DAY_MS, WINDOW_DAYS);
        days[age] = dsdn_capped_add(days[age], fee);
        if (o->declared_ms > span.after_ms) counted[age] = dsdn_capped_add(counted[age], fee);
    }
    for (size_t age = 0; age <= WINDOW_DAYS; age++) {
        next = MAX(next, MIN(most, days[age]));
        most = MAX(most, days[age]);
    }
    for (size_t age = 0; age <= WINDOW_DAYS; age++)
        sum = dsdn_capped_add(sum, MIN(counted[age], dsdn_capped_mul(next, OUTLIER)));
    return per_day(sum, span);
}

/* ---- commits ---- */

/* The head is needed for a writer that keeps its container, as a gateway does. */
static bool counts_commits(const struct group *g, const struct dsdn_row_object *o)
{
    return o == g->head ? o->declared_ms > g->container->declared_ms + BURST_MS : holds_packs(o);
}

/* Without both numbers, the packs that are left have to do. */
static uint64_t commits_between(const struct dsdn_row_object *container, const struct dsdn_row_object *later)
{
    const uint64_t size = holds_packs(later) ? later->size : usage_container_size(later);
    const bool is_stated = container->size >= SIZE_OF_NO_COMMITS && size >= container->size;
    return is_stated ? size - container->size : MAX(container->declared_cnt, NIGHT_COMMITS);
}

static uint64_t commit_fees(const struct group *g)
{
    if (!g->container) return 0;
    const struct span span = recent_span(g, counts_commits);
    const struct dsdn_row_object *previous = NULL;
    uint64_t sum = 0;
    EACH_ROW(o, g->rows)
    {
        if (!counts_commits(g, o)) continue;
        if (previous && o->declared_ms > span.after_ms) {
            sum = dsdn_capped_add(
                sum, dsdn_capped_mul(commits_between(previous, o), commit_fee(g->payer, previous->rf)));
            sum = dsdn_capped_add(sum, container_fee(g->payer));
        }
        previous = o;
    }
    return per_day(sum, span);
}

/* ---- locks that are renewed ---- */

struct seals {
    const struct dsdn_row_object *first; /* of those in the window that are still locked */
    struct span span;
    uint64_t period_ms, pause_ms, term_ms;
};

static struct seals recent_seals(const struct group *g)
{
    struct seals s = {.first = g->seal, .term_ms = dsdn_capped_sub(g->seal->locked_ms, g->seal->declared_ms)};
    uint64_t cnt = 0, previous_ms = 0;
    EACH_ROW(o, g->rows)
    {
        if (!is_seal(o) || !o->locked_ms ||
            o->declared_ms + SEAL_WINDOW_DAYS * DAY_MS + BURST_MS < g->seal->declared_ms)
            continue;
        if (cnt++)
            s.pause_ms = MAX(s.pause_ms, o->declared_ms - previous_ms);
        else
            s.first = o;
        previous_ms = o->declared_ms;
    }
    s.span = (struct span){s.first->declared_ms, g->seal->declared_ms};
    s.period_ms = cnt > 1 ? (s.span.last_ms - s.span.after_ms) / (cnt - 1) + 1 : DAY_MS;
    return s;
}

/* What the newest seal needs is extended by a day each day. */
static uint64_t extension_rent(const struct group *g)
{
    uint64_t bytes = 0;
    EACH_ROW(o, g->rows)
    {
        if (o->locked_ms >= g->seal->locked_ms) bytes += o->declared_bytes;
    }
    return dsdn_rent_cost(g->state, bytes, DAY_S);
}

/* Once snapshots expire, each takes another commit and a round of deletions.  A week later the rows show it.
 */
static uint64_t coming_expiry_fees(const struct group *g, const struct seals *s)
{
    const uint64_t fee = commit_fee(g->payer, g->seal->rf) + transaction_fee(g->payer),
                   window_ms = WINDOW_DAYS * DAY_MS;
    const uint64_t unseen_ms =
        dsdn_capped_sub(g->rows.items->declared_ms + s->term_ms + window_ms, s->span.last_ms);
    return dsdn_part_of(dsdn_mul_div(fee, DAY_MS, s->period_ms), unseen_ms, window_ms);
}

/* New data pays for a whole term and a grace period.  It recurs as far as it has replaced other data. */
static void add_renewed_locks(const struct group *g, struct usage *u)
{
    const struct seals s = recent_seals(g);
    uint64_t new_bytes = 0, replaced_bytes = 0, extended_ms = 0, deposits = 0;
    if (s.span.last_ms < s.span.after_ms + BURST_MS || has_stopped(g, s.span.last_ms, s.pause_ms)) return;
    EACH_ROW(o, g->rows)
    {
        const bool is_new = o->declared_ms > s.span.after_ms;
        if (is_new) deposits += deposit_of(g->payer, o->chunk_rows, o->rf);
        if (o->locked_ms < s.first->locked_ms) continue;
        if (is_new) new_bytes += o->declared_bytes;
        if (o->locked_ms < g->seal->locked_ms) replaced_bytes += o->declared_bytes;
        const uint64_t needed_ms = MIN(dsdn_capped_sub(o->locked_ms, s.term_ms), s.span.last_ms);
        if (!is_seal(o)) extended_ms += dsdn_capped_sub(needed_ms, MAX(o->declared_ms, s.span.after_ms));
    }
    const uint64_t extension_ms = (s.term_ms / SLACK_SHARE / s.period_ms + 1) * s.period_ms;
    const uint64_t prepaid_ms = s.term_ms + dsdn_whole(DSDN_SETTING(g->state, rent_grace_ms));
    const uint64_t new_rent = dsdn_rent_cost(g->state, MIN(new_bytes, replaced_bytes), prepaid_ms / 1000);
    u->fees = dsdn_capped_add(u->fees,
                              per_day(dsdn_mul_div(lock_fee(g->payer), extended_ms, extension_ms), s.span));
    if (extended_ms) u->fees = dsdn_capped_add(u->fees, coming_expiry_fees(g, &s));
    u->lock_rent = dsdn_capped_add(extension_rent(g), per_day(new_rent, s.span));
    u->deposits = per_day(deposits, s.span);
}

static uint64_t first_seal_end(const struct group *g)
{
    uint64_t end_ms = UINT64_MAX;
    EACH_ROW(o, g->rows)
    {
        if (is_seal(o) && o->locked_ms) end_ms = MIN(end_ms, o->locked_ms);
    }
    return end_ms;
}

/* ---- all of it ---- */

static bool is_new_bucket(const struct group *g)
{
    if (!g->head || !g->container) return false;
    const bool has_one_job = g->head->declared_ms <= g->rows.items->declared_ms + BURST_MS;
    return has_one_job && g->now_ms < g->head->declared_ms + DAY_MS + BURST_MS;
}

struct usage usage_of(const struct payer *p, struct usage_rows rows, bool has_nights)
{
    struct group g = {
        .payer = p, .state = follower_state(p->follower), .rows = rows, .now_ms = payer_now(p->follower)};
    struct usage u = {0};
    EACH_ROW(o, rows)
    {
        if (bucket_is_head(o->root)) g.head = o;
        if (holds_packs(o)) g.container = o;
        if (is_seal(o) && o->locked_ms) g.seal = o;
    }
    if (has_nights && is_new_bucket(&g)) {
        u = usage_of_night(p, g.container->rf, g.seal != NULL);
        u.deposits = KEPT_CHUNKS * deposit_of(p, 1, g.container->rf);
        u.lock_rent = g.seal ? extension_rent(&g) : 0;
    } else {
        u.fees = dsdn_capped_add(write_fees(&g), commit_fees(&g));
        if (g.seal) add_renewed_locks(&g, &u);
    }
    u.deposits_end_ms = g.seal ? first_seal_end(&g) : 0;
    return u;
}
