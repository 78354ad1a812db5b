/* services.c: what catalogue.h offers to reducers: parameters, embedded signatures, founders; and names. */
#include "statemachine/engine/engine_internal.h"

#include "log/genesis.h"
#include "log/hash.h"
#include "log/sign.h"
#include "statemachine/ledger.h"
#include "statemachine/listed.h"
#include "statemachine/references.h"

#include <stdio.h>
#include <strings.h>

static const struct {
    const char *name, *doc;
} outcomes[] = {
#define X(number, name, doc) [number] = {#name, doc},
    DSDN_OUTCOME_LIST(X)
#undef X
};

const char *dsdn_outcome_name(uint8_t number)
{
    return number < DSDN_OUTCOME_CNT ? outcomes[number].name : "?";
}
const char *dsdn_outcome_doc(uint8_t number)
{
    return number < DSDN_OUTCOME_CNT ? outcomes[number].doc : "?";
}

int dsdn_outcome_find(const char *name)
{
    for (int i = 0; i < DSDN_OUTCOME_CNT; i++)
        if (!strcasecmp(outcomes[i].name, name)) return i;
    return -1;
}

const struct dsdn_code_name *dsdn_code_next(const struct dsdn_catalogue *catalogue, const struct dsdn_code_name *previous)
{
    static const struct dsdn_code_name shared[] = {
        {DSDN_RULE_TRAPPED, "TRAPPED", "the ledger's rule crashed or unbalanced strict books, and its writes were undone"},
        {DSDN_RULE_OUT_OF_FUEL, "OUT_OF_FUEL", "the ledger's rule ran for too long, and its writes were undone"},
        {DSDN_RULE_OUT_OF_ROOM, "OUT_OF_ROOM", "the ledger's rule needed too much memory or too many rows, and its writes were undone"},
        {DSDN_RULE_UNDONE, "UNDONE", "another event of this atomic transaction was rejected"},
        {DSDN_CODE_OF_REPETITION, "REFERENCE_REPEATED", "an earlier transaction with the same events has used up this reference"},
        {DSDN_CODE_OF_OTHER_EVENTS, "REFERENCE_USED", "an earlier transaction with other events has used up this reference"},
        {DSDN_CODE_OF_MISPLACEMENT, "REFERENCE_MISPLACED", "a transaction can have one reference, as its last event"}};
    const struct dsdn_code_name *next = previous ? previous + 1 : catalogue->codes;
    if (previous == &shared[sizeof shared / sizeof *shared - 1]) return NULL;
    if (next && next->name) return next;
    return catalogue->rules ? shared : NULL;
}

const char *dsdn_code_name(const struct dsdn_catalogue *catalogue, uint16_t code)
{
    for (const struct dsdn_code_name *c = NULL; (c = dsdn_code_next(catalogue, c));)
        if (c->code == code) return c->name;
    return "?";
}

static bool knows(const struct dsdn_catalogue *catalogue, uint64_t version)
{
    const uint64_t *known = catalogue->versions;
    if (!known) return version <= catalogue->version;
    while (*known && *known != version) known++;
    return *known != 0;
}

int dsdn_catalogue_version(const struct dsdn_catalogue *catalogue, uint64_t version, struct dsdn_error *error)
{
    if (knows(catalogue, version)) return DSDN_OK;
    if (catalogue->events && dsdn_is_ledger(catalogue))
        return dsdn_fail(error, DSDN_E_UPGRADE_REQUIRED,
                         "the ledger has rules %u, but this build of the catalogue %s ends at rules %u; pass a newer module with --catalogue",
                         DSDN_RULES_NUMBER(version), catalogue->name, DSDN_RULES_NUMBER(catalogue->version));
    const uint64_t newest[] = {catalogue->version, 0};
    char text[256];
    int len = snprintf(text, sizeof text, "protocol version %u.%u.%u is active; this program supports",
                       (unsigned)(version >> 32), (unsigned)(version >> 16 & 0xffff), (unsigned)(version & 0xffff));
    for (const uint64_t *v = catalogue->versions ? catalogue->versions : newest; *v && len < (int)sizeof text; v++)
        len += snprintf(text + len, sizeof text - (size_t)len, " %u.%u.%u", (unsigned)(*v >> 32),
                        (unsigned)(*v >> 16 & 0xffff), (unsigned)(*v & 0xffff));
    return dsdn_fail(error, DSDN_E_UPGRADE_REQUIRED, "%s", text);
}

uint32_t dsdn_catalogue_tables(const struct dsdn_catalogue *catalogue,
                               const struct dsdn_table_desc *tables[DSDN_STATE_TABLES_MAX])
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < DSDN_SYSTEM_TABLES; i++) tables[cnt++] = &dsdn_sys_tables[i];
    for (uint32_t i = 0; i < catalogue->table_cnt && cnt < DSDN_STATE_TABLES_MAX; i++)
        tables[cnt++] = &catalogue->tables[i];
    return cnt;
}

static bool parameter_row(const struct dsdn_state *s, const char *name, int64_t *value)
{
    uint8_t key[48] = {0};
    size_t len = strlen(name);
    memcpy(key, name, len < sizeof key ? len : sizeof key);
    uint32_t row = dsdn_sys_parameter_find(s, key);
    if (row != DSDN_NO_ROW) *value = dsdn_sys_parameter_at(s, row)->value;
    return row != DSDN_NO_ROW;
}

void dsdn_parameters_read(struct dsdn_state *s)
{
    for (uint32_t i = 0; i < DSDN_PARAMETER_CNT; i++) {
        s->parameters[i] = dsdn_parameters[i].value;
        parameter_row(s, dsdn_parameters[i].name, &s->parameters[i]);
    }
}

int64_t dsdn_parameter_named(const struct dsdn_state *s, const char *name)
{
    int64_t value = 0;
    parameter_row(s, name, &value);
    return value;
}

bool dsdn_operator_allowed(const struct dsdn_state *s, const uint8_t operator[32])
{
    char name[DSDN_OPERATOR_NAME];
    dsdn_operator_parameter(operator, name);
    return dsdn_parameter_named(s, name) == 1;
}

/* ---- embedded signatures ---- */

enum { APPROVALS_MAX = 255 }; /* of any list in an event list */

/* Where the signature fields of a payload lie: at most one field each, and those of an approval list. */
struct spans {
    const uint8_t *at[2 + APPROVALS_MAX];
    uint32_t cnt;
};

static bool spans_find(const struct dsdn_event_desc *desc, const void *event, struct spans *spans)
{
    spans->cnt = 0;
    for (const struct dsdn_field *f = dsdn_event_fields(desc); f->name; f++) {
        const void *value = (const uint8_t *)event + f->offset;
        const uint8_t *p = NULL;
        if (f->kind == DSDN_K_sig || f->kind == DSDN_K_opt_sig) {
            memcpy(&p, value, sizeof p);
            if (!p) continue;
            if (spans->cnt == sizeof spans->at / sizeof *spans->at) return false;
            spans->at[spans->cnt++] = p;
        } else if (f->kind == DSDN_K_list && strcmp(f->record->name, "approval") == 0) {
            const struct dsdn_list *list = value;
            for (uint32_t i = 0; i < list->count; i++) {
                if (spans->cnt == sizeof spans->at / sizeof *spans->at) return false;
                spans->at[spans->cnt++] = list->items + (size_t)i * 96 + 32; /* id, then signature */
            }
        }
    }
    return true;
}

/* Feeds the payload with its signature fields zeroed.  Fields lie in payload order, so spans ascend. */
static void hash_without(struct dsdn_sha256 *sum, const uint8_t *payload, uint32_t len,
                         const struct spans *spans)
{
    static const uint8_t zero[64];
    const uint8_t *at = payload, *end = payload + len;
    for (uint32_t i = 0; i < spans->cnt; i++) {
        dsdn_sha256_update(sum, at, (size_t)(spans->at[i] - at));
        dsdn_sha256_update(sum, zero, sizeof zero);
        at = spans->at[i] + 64;
    }
    dsdn_sha256_update(sum, at, (size_t)(end - at));
}

/* Where the signatures of a payload lie, and the tag of what a field signs. */
static int embedded_parts(const struct dsdn_event_desc *desc, uint8_t version, const char *field, const uint8_t *payload,
                          uint32_t len, struct spans *spans, char tag[128], struct dsdn_error *error)
{
    _Alignas(16) uint8_t event[DSDN_EVENT_STRUCT_MAX];
    int rc = dsdn_event_decode(desc, version, payload, len, event, error);
    if (rc) return rc;
    if (!spans_find(desc, event, spans))
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "%s has too many signatures", desc->name);
    char *at = tag;
    const char *parts[] = {"dsdn/in/", desc->name, "/", field, "/1"};
    for (int i = 0; i < 5; i++) {
        size_t n = strlen(parts[i]);
        if ((size_t)(tag + 128 - at) <= n)
            return dsdn_fail(error, DSDN_E_TOO_LARGE, "the name %s is too long", field);
        memcpy(at, parts[i], n + 1);
        at += n;
    }
    return DSDN_OK;
}

size_t dsdn_embedded_text(const struct dsdn_event_desc *desc, uint8_t version, const char *field,
                          const uint8_t genesis[32], const uint8_t author[32], uint64_t nonce, const uint8_t *payload,
                          uint32_t len, uint8_t *out, size_t cap)
{
    struct spans spans;
    char tag[128];
    if (cap < sizeof tag + 72 + (size_t)len ||
        embedded_parts(desc, version, field, payload, len, &spans, tag, NULL))
        return 0;
    uint8_t *at = out;
    *at++ = (uint8_t)strlen(tag);
    memcpy(at, tag, strlen(tag));
    at += strlen(tag);
    memcpy(at, genesis, 32);
    memcpy(at + 32, author, 32);
    dsdn_store64(at + 64, nonce);
    at += 72;
    memcpy(at, payload, len);
    for (uint32_t i = 0; i < spans.cnt; i++) memset(at + (spans.at[i] - payload), 0, 64);
    return (size_t)(at + len - out);
}

int dsdn_embedded_message(const struct dsdn_event_desc *desc, uint8_t version, const char *field,
                          const uint8_t genesis[32], const uint8_t author[32], uint64_t nonce,
                          const uint8_t *payload, uint32_t len, uint8_t digest[32], struct dsdn_error *error)
{
    struct spans spans;
    char tag[128];
    int rc = embedded_parts(desc, version, field, payload, len, &spans, tag, error);
    if (rc) return rc;
    struct dsdn_sha256 sum;
    uint8_t number[8];
    dsdn_tag_init(&sum, tag);
    dsdn_sha256_update(&sum, genesis, 32);
    dsdn_sha256_update(&sum, author, 32);
    dsdn_store64(number, nonce);
    dsdn_sha256_update(&sum, number, 8);
    hash_without(&sum, payload, len, &spans);
    dsdn_sha256_final(&sum, digest);
    return DSDN_OK;
}

bool dsdn_embedded_valid(const struct dsdn_context *c, const char *field, const uint8_t key[32],
                         const uint8_t signature[64])
{
    struct dsdn_embedded declared;
    uint8_t digest[32];
    if (c->op && c->op->embedded != DSDN_EMBEDDED_UNCHECKED &&
        dsdn_reducer_embedded(&c->reducers[c->op->event], c->payload, c->payload_len, c->event_version, &declared) &&
        strcmp(declared.field, field) == 0 && dsdn_equal32(declared.key, key) &&
        memcmp(declared.signature, signature, 64) == 0)
        return c->op->embedded == DSDN_EMBEDDED_GOOD;
    return dsdn_embedded_message(c->event, c->event_version, field, c->genesis, c->author, c->nonce,
                                 c->payload, c->payload_len, digest, NULL) == DSDN_OK &&
           dsdn_verify(c->keys, key, digest, signature);
}

bool dsdn_signature_valid(const struct dsdn_context *c, const uint8_t key[32], const uint8_t digest[32],
                          const uint8_t signature[64])
{
    uint8_t all[128], hash[32];
    enum dsdn_embedded_verdict verdict = dsdn_listed_verdict(c, key, digest, signature);
    if (verdict != DSDN_EMBEDDED_UNCHECKED) return verdict == DSDN_EMBEDDED_GOOD;
    if (!c->good) return dsdn_verify(c->keys, key, digest, signature);
    memcpy(all, key, 32);
    memcpy(all + 32, digest, 32);
    memcpy(all + 64, signature, 64);
    dsdn_sha256(all, sizeof all, hash);
    uint8_t *known = c->good->hash[hash[0]];
    if (dsdn_equal32(known, hash)) return true;
    if (!dsdn_verify(c->keys, key, digest, signature)) return false;
    memcpy(known, hash, 32);
    return true;
}

/* All approvals sign the same digest.  Those that no worker has verified are verified side by side. */
bool dsdn_approvals_valid(const struct dsdn_context *c, const struct dsdn_list *approvals, uint32_t cnt)
{
    struct dsdn_signature open[16];
    uint8_t digest[32];
    if (cnt && dsdn_embedded_message(c->event, c->event_version, "approvals", c->genesis, c->author, c->nonce, c->payload,
                                     c->payload_len, digest, NULL))
        return false;
    for (uint32_t i = 0; i < cnt;) {
        size_t n = 0;
        for (; i < cnt && n < sizeof open / sizeof *open; i++) {
            const uint8_t *id = approvals->items + (size_t)i * 96;
            enum dsdn_embedded_verdict verdict = dsdn_listed_verdict(c, id, digest, id + 32);
            if (verdict == DSDN_EMBEDDED_BAD) return false;
            if (verdict == DSDN_EMBEDDED_UNCHECKED) open[n++] = (struct dsdn_signature){id, id + 32, digest, 32};
        }
        if (n && dsdn_verify_many(c->keys, open, n, NULL) < n) return false;
    }
    return true;
}

/* The first faulty approval decides the outcome. */
dsdn_outcome dsdn_founders_agree(const struct dsdn_context *c, const struct dsdn_list *approvals)
{
    uint32_t i = 0;
    if (dsdn_sys_founder_find(c->state, c->author) == DSDN_NO_ROW) return DSDN_OUTCOME_NOT_AUTHORISED;
    for (; i < approvals->count; i++) {
        const uint8_t *id = approvals->items + (size_t)i * 96;
        bool again = (i && memcmp(id - 96, id, 32) >= 0) || dsdn_equal32(id, c->author);
        if (again || dsdn_sys_founder_find(c->state, id) == DSDN_NO_ROW) break;
    }
    if (!dsdn_approvals_valid(c, approvals, i)) return DSDN_OUTCOME_BAD_SIGNATURE;
    return i == approvals->count && 1 + i >= dsdn_head(c->state)->founder_m ? DSDN_OUTCOME_OK : DSDN_OUTCOME_NOT_AUTHORISED;
}
