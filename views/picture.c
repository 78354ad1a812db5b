#include "views/picture.h"

#include "log/array.h"
#include "log/hash_table.h"
#include "views/catalogues.h"
#include "views/event.h"
#include "views/flows.h"
#include "views/ledger_flows.h"

#include <stdio.h>
#include <stdlib.h>

#define AUTHORS_SHOWN 25u
#define TABLES_SHOWN  8u
#define EVENTS_SHOWN  100u
#define PAYLOAD_SHOWN 2048u /* bytes; a longer payload is left out */

/* Batches that follow one another. */
struct span {
    uint64_t first, last, from_ms, to_ms, height, batches, events, refused, bytes;
    uint32_t rows[DSDN_STATE_TABLES_MAX]; /* at its end, by table */
};

/* How often one author came to one outcome; the first place is kept. */
struct refusals {
    uint8_t author[32];
    dsdn_outcome outcome;
    uint64_t count, sequence;
    uint32_t bundle, event;
};

enum { REFUSALS_KEY_LEN = offsetof(struct refusals, outcome) + sizeof(dsdn_outcome) };

struct picture {
    struct span spans[PICTURE_SPANS];
    uint32_t span_cnt;
    uint64_t width;            /* batches of a full span: doubled when there is no room for another */
    struct refusals *refusals;
    size_t refusal_cnt, refusal_cap;
    struct dsdn_hash_table refusal_places; /* by author and outcome */
    const struct dsdn_table_desc *tables[DSDN_STATE_TABLES_MAX];
    uint32_t table_cnt;
    struct dsdn_text rejected; /* the first of these events, in a JSON array that is still open */
    uint32_t rejected_cnt;
    bool has_tokens;
    struct flows *flows;
    struct ledger_flows *ledger_flows;
};

struct picture *picture_new(void)
{
    struct picture *p = calloc(1, sizeof *p);
    if (p) p->width = 1;
    return p;
}

void picture_clear(struct picture *p)
{
    flows_free(p->flows);
    free(p->ledger_flows);
    free(p->refusals);
    dsdn_hash_table_free(&p->refusal_places);
    dsdn_text_free(&p->rejected);
    memset(p, 0, sizeof *p);
    p->width = 1;
}

void picture_free(struct picture *p)
{
    if (!p) return;
    picture_clear(p);
    free(p);
}

/* ---- gathering ------------------------------------------------------------------------------- */

/* Two spans become one: half as many, twice as wide. */
static void halve(struct picture *p)
{
    for (uint32_t i = 0; i < PICTURE_SPANS / 2; i++) {
        struct span a = p->spans[2 * i];
        p->spans[i] = p->spans[2 * i + 1];
        struct span *both = &p->spans[i];
        both->first = a.first;
        both->from_ms = a.from_ms;
        both->batches += a.batches;
        both->events += a.events;
        both->refused += a.refused;
        both->bytes += a.bytes;
    }
    p->span_cnt = PICTURE_SPANS / 2;
    p->width *= 2;
}

static int refused(struct picture *p, const struct dsdn_prepared *batch, uint32_t op,
                   struct dsdn_error *error)
{
    static const uint8_t authority[32];
    struct refusals r = {.outcome = batch->outcomes[op], .count = 1, .sequence = batch->batch.header.sequence};
    dsdn_prepared_position(batch, op, &r.bundle, &r.event);
    const struct dsdn_bundle *bundle = &batch->bundles[r.bundle].bundle;
    memcpy(r.author, bundle->kind == DSDN_BUNDLE_AUTHORITY ? authority : bundle->author, 32);
    DSDN_HASH_TABLE_FIND(found, &p->refusal_places, &r, REFUSALS_KEY_LEN) {
        if (memcmp(&p->refusals[found.value], &r, REFUSALS_KEY_LEN) != 0) continue;
        p->refusals[found.value].count++;
        return DSDN_OK;
    }
    if (!dsdn_hash_table_reserve(&p->refusal_places, p->refusal_cnt + 1) || !ARRAY_ADD(p->refusals, p->refusal_cnt, p->refusal_cap, r))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the authors of rejected events");
    dsdn_hash_table_add(&p->refusal_places, &r, REFUSALS_KEY_LEN, p->refusal_cnt - 1);
    return DSDN_OK;
}

static int list_rejected(struct picture *p, const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                         uint32_t op, struct dsdn_error *error)
{
    struct dsdn_text *t = &p->rejected;
    struct shown event;
    if (!p->rejected_cnt++) {
        dsdn_text_init(t, (size_t)EVENTS_SHOWN << 16, 0);
        dsdn_text_open(t, '[');
    }
    event_show(&event, dsdn_engine_catalogue(e), batch, op, dsdn_head(dsdn_engine_state(e))->event_count - batch->op_cnt);
    dsdn_text_open(t, '{');
    int rc = DSDN_OK;
    if (event.seen.len > PAYLOAD_SHOWN)
        event_place_json(t, &event);
    else
        rc = event_json(t, &event, error);
    dsdn_text_close(t, '}');
    return rc ? rc : dsdn_text_status(t, error);
}

void picture_begin(struct picture *p, struct dsdn_engine *e)
{
    flows_free(p->flows);
    p->has_tokens = catalogue_has(dsdn_engine_catalogue(e), CATALOGUE_MONEY);
    p->flows = p->has_tokens ? flows_begin(e) : NULL;
}

int picture_batch(struct picture *p, const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                  size_t len, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    const struct dsdn_header *h = &batch->batch.header;
    int rc = ledger_flows_batch(&p->ledger_flows, e, error);
    if (p->has_tokens) rc = p->flows ? flows_batch(p->flows, e, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    if (!p->span_cnt || p->spans[p->span_cnt - 1].batches == p->width) {
        if (p->span_cnt == PICTURE_SPANS) halve(p);
        p->spans[p->span_cnt++] = (struct span){.first = h->sequence, .from_ms = h->time_ms};
    }
    struct span *now = &p->spans[p->span_cnt - 1];
    now->last = h->sequence;
    now->to_ms = h->time_ms;
    now->height = h->origin.height;
    now->batches++;
    now->events += batch->op_cnt;
    now->bytes += len;
    for (uint32_t i = 0; !rc && i < batch->op_cnt; i++) {
        if (batch->outcomes[i] == DSDN_OUTCOME_OK) continue;
        now->refused++;
        rc = refused(p, batch, i, error);
        if (!rc && p->rejected_cnt < EVENTS_SHOWN) rc = list_rejected(p, e, batch, i, error);
    }
    if (!p->table_cnt) p->table_cnt = s->table_cnt;
    for (uint32_t t = 0; t < s->table_cnt; t++) {
        now->rows[t] = s->tables[t].live_cnt;
        p->tables[t] = s->tables[t].desc;
    }
    return rc;
}

/* ---- writing --------------------------------------------------------------------------------- */

static void put_spans(const struct picture *p, struct dsdn_text *t)
{
    dsdn_text_key(t, "spans");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < p->span_cnt; i++) {
        const struct span *s = &p->spans[i];
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "first", s->first);
        dsdn_text_member_u64(t, "last", s->last);
        dsdn_text_member_u64(t, "from_ms", s->from_ms);
        dsdn_text_member_u64(t, "to_ms", s->to_ms);
        dsdn_text_member_u64(t, "height", s->height);
        dsdn_text_member_u64(t, "batches", s->batches);
        dsdn_text_member_u64(t, "events", s->events);
        dsdn_text_member_u64(t, "refused", s->refused);
        dsdn_text_member_u64(t, "bytes", s->bytes);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

/* The tables that have most rows at the end, with their rows at the end of every span. */
static void put_tables(const struct picture *p, struct dsdn_text *t)
{
    bool shown[DSDN_STATE_TABLES_MAX] = {false};
    const struct span *last = p->span_cnt ? &p->spans[p->span_cnt - 1] : NULL;
    dsdn_text_key(t, "tables");
    dsdn_text_open(t, '[');
    for (uint32_t n = 0; last && n < TABLES_SHOWN; n++) {
        uint32_t most = p->table_cnt;
        for (uint32_t i = 0; i < p->table_cnt; i++)
            if (!shown[i] && last->rows[i] > 1 && (most == p->table_cnt || last->rows[i] > last->rows[most]))
                most = i;
        if (most == p->table_cnt) break;
        shown[most] = true;
        dsdn_text_open(t, '{');
        dsdn_text_key(t, "table");
        dsdn_text_string(t, p->tables[most]->name);
        dsdn_text_key(t, "role");
        dsdn_text_string(t, p->tables[most]->role_name);
        dsdn_text_key(t, "rows");
        dsdn_text_open(t, '[');
        for (uint32_t i = 0; i < p->span_cnt; i++) dsdn_text_u64(t, p->spans[i].rows[most]);
        dsdn_text_close(t, ']');
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static int by_outcome(const void *a, const void *b)
{
    const struct refusals *x = a, *y = b;
    if (x->outcome != y->outcome) return x->outcome < y->outcome ? -1 : 1;
    if (x->sequence != y->sequence) return x->sequence < y->sequence ? -1 : 1;
    return x->bundle < y->bundle ? -1 : x->bundle > y->bundle; /* a bundle has one author */
}

static int by_author(const void *a, const void *b)
{
    const struct refusals *x = a, *y = b;
    int order = memcmp(x->author, y->author, 32);
    return order ? order : x->count < y->count ? 1 : x->count > y->count ? -1 : by_outcome(a, b);
}

/* Entries of one outcome, or of one author, follow one another. */
struct group {
    size_t from, to;
    uint64_t count;
};

static int most_first(const void *a, const void *b)
{
    const struct group *x = a, *y = b;
    return x->count < y->count ? 1 : x->count > y->count ? -1 : x->from < y->from ? -1 : x->from > y->from;
}

static size_t group(const struct refusals *list, size_t cnt, bool authors, struct group *groups)
{
    size_t n = 0;
    for (size_t i = 0; i < cnt; i++) {
        bool same = i && (authors ? dsdn_equal32(list[i].author, list[i - 1].author)
                                  : list[i].outcome == list[i - 1].outcome);
        if (!same) groups[n++] = (struct group){.from = i};
        groups[n - 1].to = i + 1;
        groups[n - 1].count += list[i].count;
    }
    qsort(groups, n, sizeof *groups, most_first);
    return n;
}

static void put_outcome(struct dsdn_text *t, const struct dsdn_catalogue *catalogue, dsdn_outcome outcome,
                        bool meaning)
{
    uint16_t code = DSDN_OUTCOME_CODE(outcome);
    dsdn_text_key(t, "reason");
    dsdn_text_string(t, code ? dsdn_code_name(catalogue, code)
                             : dsdn_outcome_name(DSDN_OUTCOME_NUMBER(outcome)));
    if (!meaning) return;
    dsdn_text_key(t, "meaning");
    dsdn_text_string(t, event_meaning(catalogue, outcome));
}

static void put_refusals(struct dsdn_text *t, const struct dsdn_catalogue *catalogue,
                         const struct refusals *list, const struct group *groups, size_t cnt)
{
    dsdn_text_key(t, "refusals");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < cnt; i++) {
        const struct refusals *first = &list[groups[i].from];
        char place[64];
        snprintf(place, sizeof place, "%llu.%u.%u", (unsigned long long)first->sequence, first->bundle,
                 first->event);
        dsdn_text_open(t, '{');
        put_outcome(t, catalogue, first->outcome, true);
        dsdn_text_member_u64(t, "events", groups[i].count);
        dsdn_text_member_u64(t, "authors", groups[i].to - groups[i].from);
        dsdn_text_key(t, "first");
        dsdn_text_string(t, place);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void put_authors(struct dsdn_text *t, const struct dsdn_catalogue *catalogue,
                        const struct refusals *list, const struct group *groups, size_t cnt)
{
    dsdn_text_member_u64(t, "author_cnt", cnt);
    dsdn_text_key(t, "authors");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < cnt && i < AUTHORS_SHOWN; i++) {
        const struct refusals *first = &list[groups[i].from];
        dsdn_text_open(t, '{');
        dsdn_text_key(t, "author");
        if (dsdn_zero32(first->author))
            dsdn_text_string(t, "authority");
        else
            dsdn_text_hex(t, first->author, 32);
        dsdn_text_member_u64(t, "events", groups[i].count);
        dsdn_text_key(t, "reasons");
        dsdn_text_open(t, '[');
        for (size_t k = groups[i].from; k < groups[i].to; k++) {
            dsdn_text_open(t, '{');
            put_outcome(t, catalogue, list[k].outcome, false);
            dsdn_text_member_u64(t, "events", list[k].count);
            dsdn_text_close(t, '}');
        }
        dsdn_text_close(t, ']');
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

void picture_members(const struct picture *p, struct dsdn_text *t, const struct dsdn_catalogue *catalogue)
{
    const size_t cnt = p->refusal_cnt;
    struct refusals *list = calloc(p->refusal_cnt + 1, sizeof *list);
    struct group *groups = calloc(p->refusal_cnt + 1, sizeof *groups);
    if (catalogue_time_unit(catalogue)) dsdn_text_member_string(t, "time_unit", catalogue_time_unit(catalogue));
    put_spans(p, t);
    put_tables(p, t);
    if (p->rejected_cnt) dsdn_text_format(t, ",\"rejected_events\":%.*s]", (int)p->rejected.len, p->rejected.bytes);
    if (p->flows) flows_member(p->flows, t);
    ledger_flows_member(p->ledger_flows, t);
    if (!list || !groups) t->failed = DSDN_E_NO_MEMORY;
    if (list && groups) {
        if (cnt) memcpy(list, p->refusals, cnt * sizeof *list);
        qsort(list, cnt, sizeof *list, by_outcome);
        put_refusals(t, catalogue, list, groups, group(list, cnt, false, groups));
        memset(groups, 0, (cnt + 1) * sizeof *groups);
        qsort(list, cnt, sizeof *list, by_author);
        put_authors(t, catalogue, list, groups, group(list, cnt, true, groups));
    }
    free(list);
    free(groups);
}
