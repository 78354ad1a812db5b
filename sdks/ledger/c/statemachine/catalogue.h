/* catalogue.h: the part of the engine's header of this name that WebAssembly rules have, with the same
 * meanings.  The rest is left out, so that a source which uses it does not compile. */
#ifndef DSDN_GUEST_CATALOGUE_H
#define DSDN_GUEST_CATALOGUE_H

#include "dsdn_guest/host.h"
#include "log/codec.h"

#define dsdn_get_str dsdn_get_bytes /* the host has checked the text */
#include "log/events.h"
#undef dsdn_get_str

#define DSDN_RULES(n)              DSDN_PROTOCOL(5, (n), 0)
#define DSDN_RULES_NUMBER(version) ((uint16_t)((version) >> 16))

enum dsdn_outcome_number {
    DSDN_OUTCOME_OK,
    DSDN_OUTCOME_DUPLICATE,
    DSDN_OUTCOME_STALE,
    DSDN_OUTCOME_EXPIRED,
    DSDN_OUTCOME_CONFLICT,
    DSDN_OUTCOME_BAD_SIGNATURE,
    DSDN_OUTCOME_NOT_AUTHORISED,
    DSDN_OUTCOME_PRECONDITION,
    DSDN_OUTCOME_LIMIT,
    DSDN_OUTCOME_DISABLED,
    DSDN_OUTCOME_NO_EFFECT
};

typedef uint32_t dsdn_outcome;
#define DSDN_OUTCOME(number, code)   ((dsdn_outcome)(number) | (dsdn_outcome)(code) << 8)
#define DSDN_PRECONDITION(code)      DSDN_OUTCOME(DSDN_OUTCOME_PRECONDITION, (code))
#define DSDN_OUTCOME_NUMBER(outcome) ((uint8_t)(outcome))
#define DSDN_OUTCOME_CODE(outcome)   ((uint16_t)((outcome) >> 8))

#define DSDN_NO_ROW  UINT32_MAX
#define DSDN_KEY_MAX 96u

/* The catalogue's tables are numbered from 0.  This number is only for declaring new rows. */
enum { dsdn_sys_TABLE_deadline = DSDN_HOST_TABLES_MAX };

struct dsdn_table {
    uint32_t row_end, live_cnt;
    bool listed, grown; /* the host has listed its keys; it has gained a row since */
};

struct dsdn_sys_row_head {
    uint64_t version;
};

struct dsdn_state {
    struct dsdn_sys_row_head head;
    struct dsdn_table tables[DSDN_HOST_TABLES_MAX];
};

static inline const struct dsdn_sys_row_head *dsdn_head(const struct dsdn_state *s)
{
    return &s->head;
}

struct dsdn_origin {
    uint64_t height, time_ms;
    uint8_t hash[32];
};

struct dsdn_context {
    /* The host writes these. */
    uint64_t time_ms;
    struct dsdn_origin origin;
    uint8_t dsdn_genesis[32], dsdn_author[32];
    uint64_t nonce, ordinal;
    uint16_t dsdn_rules;
    uint8_t event_version;
    bool has_primary;
    uint32_t dsdn_row_cnts[DSDN_HOST_TABLES_MAX];

    struct dsdn_state *state;
    uint64_t version;
    const uint8_t *author, *genesis, *payload;
    uint32_t payload_len;
};

struct dsdn_insert {
    uint8_t table, rows;
};

struct dsdn_deadline_kind {
    uint16_t kind;
    const char *name, *doc;
    void (*fire)(struct dsdn_context *c, const uint8_t subject[72]);
    struct dsdn_insert insert[2];
};

struct dsdn_invariant {
    const char *name, *doc;
    bool (*holds)(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis, char *detail,
                  size_t cap);
};

struct dsdn_code_name {
    uint16_t code;
    const char *name, *doc;
};

struct dsdn_migration {
    uint64_t to;
    void (*rows)(const struct dsdn_state *s, uint32_t *rows);
    void (*run)(struct dsdn_context *c);
};

/* The name is for the compiler's message about any other member. */
struct dsdn_catalogue_for_webassembly {
    uint64_t version;
    const struct dsdn_deadline_kind *deadlines;
    const struct dsdn_code_name *codes;
    const struct dsdn_migration *migrations;
    const struct dsdn_invariant *invariants;
    const struct dsdn_bookkeeping *bookkeeping;
    int (*genesis)(struct dsdn_context *c, const struct dsdn_ev_genesis_declared *genesis,
                   struct dsdn_error *error);
    void (*genesis_rows)(const struct dsdn_ev_genesis_declared *genesis, uint32_t *rows);
    dsdn_outcome (*admits)(const struct dsdn_state *s, const uint8_t author[32]);
    uint64_t strict_since;
};

void dsdn_print(const struct dsdn_context *c, const char *format, ...) __attribute__((format(printf, 2, 3)));

enum dsdn_clock { DSDN_CLOCK_OBJECTION, DSDN_CLOCK_HEIGHT, DSDN_CLOCK_TIME };

static inline void dsdn_deadline_set(struct dsdn_context *c, enum dsdn_clock clock, uint64_t due,
                                     uint16_t kind, const void *subject, uint32_t subject_len)
{
    (void)c;
    dsdn_host_deadline_set(clock, due, kind, subject, subject_len);
}

static inline bool dsdn_deadline_clear(struct dsdn_context *c, enum dsdn_clock clock, uint64_t due,
                                       uint16_t kind, const void *subject, uint32_t subject_len)
{
    (void)c;
    return dsdn_host_deadline_clear(clock, due, kind, subject, subject_len);
}

static inline bool dsdn_signature_valid(const struct dsdn_context *c, const uint8_t key[32],
                                        const uint8_t digest[32], const uint8_t signature[64])
{
    (void)c;
    return dsdn_host_signature_valid(key, digest, signature);
}

static inline bool dsdn_embedded_valid(const struct dsdn_context *c, const char *field, const uint8_t key[32],
                                       const uint8_t signature[64])
{
    (void)c;
    return dsdn_host_embedded_valid(field, strlen(field), key, signature);
}

static inline bool dsdn_approvals_valid(const struct dsdn_context *c, const struct dsdn_list *approvals,
                                        uint32_t cnt)
{
    for (const uint8_t *key = approvals->items; cnt; cnt--, key += 32 + 64)
        if (!dsdn_embedded_valid(c, "approvals", key, key + 32)) return false;
    return true;
}

#endif
