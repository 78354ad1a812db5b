#include "audit/saved/audited_json.h"

#include "audit/saved/ledger_json.h"

#define NUMBERS(X) X(first) X(next) X(events) X(bytes) X(signatures) X(attestations)

static void write_claims(struct dsdn_text *t, const char *key, const struct claims *claims)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < claims->cnt; i++) {
        const struct claim *claim = &claims->list[i];
        dsdn_text_open(t, '{');
        dsdn_text_member_decimal(t, "seq", claim->sequence);
        dsdn_text_member_hex(t, "signer", claim->signer, 32);
        dsdn_text_member_hex(t, "root", claim->root, 32);
        dsdn_text_member_decimal(t, "batch", claim->batch);
        dsdn_text_key(t, "reported");
        dsdn_text_bool(t, claim->reported);
        dsdn_text_key(t, "minor");
        dsdn_text_bool(t, claim->minor);
        dsdn_text_member_hex(t, "prevailing", claim->prevailing, 32);
        if (claim->rejected) {
            dsdn_text_key(t, "rejected");
            dsdn_text_bool(t, true);
        }
        if (!dsdn_zero32(claim->computed)) dsdn_text_member_hex(t, "computed", claim->computed, 32);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

void audited_write(struct dsdn_text *t, const struct audited *a)
{
#define X(name) dsdn_text_member_decimal(t, #name, a->name);
    NUMBERS(X)
#undef X
    dsdn_text_member_decimal(t, "first_ms", a->first_ms);
    dsdn_text_member_decimal(t, "sound_next", a->sound_next);
    dsdn_text_member_hex(t, "event_id_sum", a->event_id_sum, 32);
    dsdn_text_key(t, "roots");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < a->rooted_cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_decimal(t, "seq", a->rooted[i].sequence);
        dsdn_text_member_hex(t, "root", a->rooted[i].root, 32);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    write_claims(t, "wrong", &a->wrong);
    write_claims(t, "unexpected", &a->unexpected);
    write_claims(t, "earlier", &a->earlier);
    ledger_checks_write(t, &a->ledger);
    dsdn_text_key(t, "unverified");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < a->gaps.cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_decimal(t, "from", a->gaps.list[i].from);
        dsdn_text_member_decimal(t, "to", a->gaps.list[i].to);
        dsdn_text_member_string(t, "why", a->gaps.list[i].why);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

/* ---- reading ---- */

static bool number(const json_t *object, const char *key, uint64_t *out)
{
    return dsdn_json_decimal(json_object_get(object, key), false, out);
}

static bool hash(const json_t *object, const char *key, uint8_t out[32])
{
    return dsdn_json_hex(json_object_get(object, key), out, 32);
}

static bool read_roots(struct audited *a, const json_t *list)
{
    uint64_t least = a->begin;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        struct rooted r;
        if (!number(item, "seq", &r.sequence) || !hash(item, "root", r.root) || r.sequence < least ||
            r.sequence >= a->next || audited_add_root(a, r.sequence, r.root, NULL))
            return false;
        least = r.sequence + 1;
    }
    return json_is_array(list);
}

/* Release 0.2.0 wrote only the first three members. */
static bool read_claims(struct claims *claims, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        struct claim claim = {.reported = json_is_true(json_object_get(item, "reported")),
                              .rejected = json_is_true(json_object_get(item, "rejected")),
                              .minor = json_is_true(json_object_get(item, "minor"))};
        bool good = number(item, "seq", &claim.sequence) && hash(item, "signer", claim.signer) &&
                    hash(item, "root", claim.root);
        if (good && json_object_get(item, "batch"))
            good = number(item, "batch", &claim.batch) && hash(item, "prevailing", claim.prevailing);
        if (good && json_object_get(item, "computed")) good = hash(item, "computed", claim.computed);
        if (!good || claims_add(claims, &claim, NULL)) return false;
    }
    return json_is_array(list);
}

static bool read_gaps(struct gaps *gaps, const json_t *list)
{
    if (json_array_size(list) > GAPS_MAX) return false;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        const char *why = json_string_value(json_object_get(item, "why"));
        uint64_t from, to;
        if (!number(item, "from", &from) || !number(item, "to", &to) || !why) return false;
        for (const char *c = why; *c; c++) /* it goes into reports as it is */
            if (*c < ' ' || *c > '~') return false;
        gaps_add(gaps, from, to, "%s", why);
    }
    return json_is_array(list);
}

static bool are_all_wrong(const struct audited *a)
{
    for (size_t i = 0; i < a->wrong.cnt; i++) {
        const uint8_t *truth = audited_root(a, a->wrong.list[i].sequence);
        if (!truth || dsdn_equal32(truth, a->wrong.list[i].root)) return false;
    }
    return true;
}

/* Releases up to 0.3.0 had no such list. */
static bool read_unexpected(struct audited *a, const json_t *list)
{
    if (list && !read_claims(&a->unexpected, list)) return false;
    for (size_t i = 0; i < a->unexpected.cnt; i++) {
        const struct claim *c = &a->unexpected.list[i];
        if (c->sequence < a->begin || c->sequence > c->batch || c->batch >= a->next) return false;
        if (i && c->batch < c[-1].batch) return false;
    }
    return true;
}

bool audited_read(struct audited *a, const json_t *object)
{
    const json_t *wrong = json_object_get(object, "wrong"); /* release 0.2.0 stopped at the first */
    bool good = hash(object, "event_id_sum", a->event_id_sum);
#define X(name) good = good && number(object, #name, &a->name);
    NUMBERS(X)
#undef X
    if (good && json_object_get(object, "first_ms")) good = number(object, "first_ms", &a->first_ms);
    a->sound_next = a->begin;
    if (good && wrong) good = number(object, "sound_next", &a->sound_next) && read_claims(&a->wrong, wrong);
    return good && a->begin <= a->first && a->first <= a->next &&
           read_roots(a, json_object_get(object, "roots")) &&
           read_claims(&a->earlier, json_object_get(object, "earlier")) &&
           read_unexpected(a, json_object_get(object, "unexpected")) &&
           ledger_checks_read(&a->ledger, object, a->next) &&
           read_gaps(&a->gaps, json_object_get(object, "unverified")) && are_all_wrong(a);
}
