#include "sinks/join/signers.h"

#include "roles/committee/queries.h"
#include "roles/dsdn.h"

#include <stdlib.h>

enum { RECORD_HEAD = 5 };

/* ---- the signers of a state ---- */

static int by_key(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

static void add_signer(struct dsdn_signers *signers, const uint8_t key[32], uint64_t weight)
{
    struct dsdn_weighted_key *added = &signers->validators[signers->cnt++];
    memcpy(added->key, key, 32);
    added->weight = weight;
}

static void add_validators(struct dsdn_signers *signers, const struct dsdn_state *s, bool by_stake)
{
    const struct dsdn_table *table = &s->tables[dsdn_sys_TABLE_validator];
    for (uint32_t row = 0; row < table->row_end; row++) {
        if (!dsdn_table_live(table, row)) continue;
        const struct dsdn_sys_row_validator *v = dsdn_sys_validator_at(s, row);
        uint64_t weight = by_stake ? v->stake : 1;
        if (v->status == DSDN_VALIDATOR_ACTIVE && weight) add_signer(signers, v->id, weight);
    }
}

static void add_quorum(struct dsdn_signers *signers, const struct dsdn_state *s)
{
    const struct dsdn_table *table = &s->tables[dsdn_sys_TABLE_quorum_member];
    struct dsdn_walk walk;
    uint8_t set[4];
    dsdn_store32(set, __builtin_bswap32(dsdn_head(s)->quorum_set));
    dsdn_walk_begin(&walk, table, 0, set, sizeof set);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        add_signer(signers, dsdn_sys_quorum_member_at(s, row)->member, 1);
}

int dsdn_signers_of(const struct dsdn_state *s, struct dsdn_signers *signers, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    size_t most = (size_t)s->tables[dsdn_sys_TABLE_validator].live_cnt +
                  s->tables[dsdn_sys_TABLE_quorum_member].live_cnt + 1;
    *signers = (struct dsdn_signers){.validators = calloc(most, sizeof *signers->validators)};
    if (!signers->validators) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %zu signers", most);
    memcpy(signers->genesis, head->genesis, 32);
    memcpy(signers->sequencer, head->authority, 32);
    memcpy(signers->next_sequencer, head->next_authority, 32);
    add_validators(signers, s, true);
    if (!signers->cnt) add_validators(signers, s, false);
    if (!signers->cnt) add_quorum(signers, s);
    qsort(signers->validators, signers->cnt, sizeof *signers->validators, by_key);
    return DSDN_OK;
}

void dsdn_signers_free(struct dsdn_signers *signers)
{
    free(signers->validators);
    *signers = (struct dsdn_signers){.cnt = 0};
}

static bool is_sequencer(const struct dsdn_signers *signers, const uint8_t key[32])
{
    return !dsdn_zero32(key) &&
           (dsdn_equal32(key, signers->sequencer) || dsdn_equal32(key, signers->next_sequencer));
}

bool dsdn_signers_signed(const struct dsdn_signers *signers, const uint8_t *bytes, struct dsdn_header *header)
{
    uint8_t message[32];
    if (dsdn_header_decode(bytes, DSDN_HEADER_LEN, header, NULL)) return false;
    dsdn_batch_message(bytes, message);
    return dsdn_equal32(header->genesis, signers->genesis) && is_sequencer(signers, header->publisher) &&
           dsdn_verify(NULL, header->publisher, message, bytes + DSDN_HEADER_LEN);
}

/* ---- records ---- */

/* Takes the first record off *left.  False: there is no whole one. */
static bool next_record(struct dsdn_view *left, uint8_t *kind, struct dsdn_view *record)
{
    if (left->len < RECORD_HEAD || dsdn_load32(left->bytes + 1) > left->len - RECORD_HEAD) return false;
    *kind = left->bytes[0];
    *record = (struct dsdn_view){left->bytes + RECORD_HEAD, dsdn_load32(left->bytes + 1)};
    *left = (struct dsdn_view){record->bytes + record->len, left->len - RECORD_HEAD - record->len};
    return true;
}

static bool same_signer(uint8_t kind, struct dsdn_view a, struct dsdn_view b)
{
    return kind == DSDN_DECLARATION_BATCH ||
           (a.len >= DSDN_BUNDLE_LEN && b.len >= DSDN_BUNDLE_LEN &&
            dsdn_equal32(a.bytes + DSDN_BUNDLE_AT_AUTHOR, b.bytes + DSDN_BUNDLE_AT_AUTHOR));
}

int dsdn_declarations_add(struct dsdn_buffer *declarations, enum dsdn_declaration_kind kind,
                          struct dsdn_view bytes, bool *added, struct dsdn_error *error)
{
    struct dsdn_view left = {declarations->bytes, declarations->len}, record;
    uint8_t head[RECORD_HEAD] = {(uint8_t)kind}, other;
    size_t len = declarations->len + RECORD_HEAD + bytes.len;
    *added = false;
    while (next_record(&left, &other, &record))
        if (other == kind && same_signer(other, record, bytes)) return DSDN_OK;
    if (len > DSDN_DECLARATIONS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the declarations exceed %u bytes", DSDN_DECLARATIONS_MAX);
    dsdn_store32(head + 1, (uint32_t)bytes.len);
    int rc = dsdn_buffer_reserve(declarations, len, error);
    if (!rc) rc = dsdn_buffer_add(declarations, head, sizeof head, error);
    if (!rc) rc = dsdn_buffer_add(declarations, bytes.bytes, bytes.len, error);
    *added = !rc;
    return rc;
}

/* ---- checking ---- */

struct tally {
    const struct dsdn_signers *signers;
    const struct dsdn_declared *declared;
    bool *counted; /* by validator */
    uint32_t cnt;
    bool sequencer;
};

static bool declares(const struct dsdn_bundle *bundle, const struct dsdn_declared *declared)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_checkpoint_declared];
    const uint8_t *at = bundle->events, *end = at + bundle->events_len;
    struct dsdn_ev_checkpoint_declared event;
    struct dsdn_frame frame;
    while (at < end && !dsdn_frame_next(bundle->events, &at, end, &frame, NULL))
        if (frame.type == desc->type && frame.version == 1 &&
            !dsdn_event_decode(desc, frame.version, frame.payload, frame.len, &event, NULL) &&
            event.sequence == declared->sequence && dsdn_equal32(event.root, declared->root))
            return true;
    return false;
}

static int count_batch(struct tally *t, struct dsdn_view record, struct dsdn_error *error)
{
    struct dsdn_batch batch;
    struct dsdn_bundle bundle;
    uint8_t body_hash[32];
    if (dsdn_batch_decode(record.bytes, record.len, &batch, NULL))
        return dsdn_fail(error, DSDN_E_MALFORMED, "a declaration is not a batch");
    if (t->sequencer || !is_sequencer(t->signers, batch.header.publisher)) return DSDN_OK;
    dsdn_body_hash(batch.body, batch.header.body_len, body_hash);
    if (!dsdn_equal32(body_hash, batch.header.body_hash) ||
        !dsdn_signers_signed(t->signers, record.bytes, &batch.header))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the sequencer's signature is not valid");
    const uint8_t *at = batch.body, *end = at + batch.header.body_len;
    while (!t->sequencer && at < end && !dsdn_bundle_next(batch.bytes, &at, end, &bundle, NULL))
        t->sequencer = bundle.kind == DSDN_BUNDLE_AUTHORITY && declares(&bundle, t->declared);
    return t->sequencer ? DSDN_OK : dsdn_fail(error, DSDN_E_ROOT, "the sequencer did not declare this root");
}

static int count_bundle(struct tally *t, struct dsdn_view record, struct dsdn_error *error)
{
    const struct dsdn_signers *signers = t->signers;
    const uint8_t *at = record.bytes;
    struct dsdn_bundle bundle;
    uint8_t message[32];
    if (dsdn_bundle_next(record.bytes, &at, record.bytes + record.len, &bundle, NULL))
        return dsdn_fail(error, DSDN_E_MALFORMED, "a declaration is not a transaction");
    const struct dsdn_weighted_key *author =
        bsearch(bundle.author, signers->validators, signers->cnt, sizeof *author, by_key);
    if (!author || t->counted[author - signers->validators]) return DSDN_OK;
    dsdn_bundle_message(signers->genesis, &bundle, message);
    if (!dsdn_verify(NULL, bundle.author, message, bundle.signature))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "a validator's signature is not valid");
    if (!declares(&bundle, t->declared))
        return dsdn_fail(error, DSDN_E_ROOT, "a validator did not declare this root");
    t->counted[author - signers->validators] = true;
    t->cnt++;
    return DSDN_OK;
}

/* Stakes are units of one asset, so their sum fits 64 bits. */
static int judge(const struct tally *t, struct dsdn_error *error)
{
    const struct dsdn_signers *signers = t->signers;
    uint64_t present = 0, absent = 0;
    if (!signers->cnt)
        return t->sequencer ? DSDN_OK
                            : dsdn_fail(error, DSDN_E_UNVERIFIED, "the known sequencer key has not declared it");
    for (uint32_t i = 0; i < signers->cnt; i++)
        *(t->counted[i] ? &present : &absent) += signers->validators[i].weight;
    bool two_thirds = present >= absent && present - absent >= absent;
    if (two_thirds && (present - absent > absent || t->sequencer)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_UNVERIFIED, "only %u of the %u known validators have declared it", t->cnt,
                     signers->cnt);
}

int dsdn_signers_check(const struct dsdn_signers *signers, const struct dsdn_declared *declared,
                       struct dsdn_view declarations, uint32_t *signed_cnt, struct dsdn_error *error)
{
    struct tally t = {.signers = signers, .declared = declared, .counted = calloc(signers->cnt + 1, sizeof(bool))};
    struct dsdn_view record;
    uint8_t kind;
    int rc = DSDN_OK;
    if (!t.counted) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %u signers", signers->cnt);
    while (!rc && next_record(&declarations, &kind, &record)) {
        if (kind == DSDN_DECLARATION_BATCH) rc = count_batch(&t, record, error);
        if (kind == DSDN_DECLARATION_BUNDLE) rc = count_bundle(&t, record, error);
    }
    if (!rc && declarations.len) rc = dsdn_fail(error, DSDN_E_MALFORMED, "the declarations are truncated");
    if (!rc) rc = judge(&t, error);
    if (signed_cnt) *signed_cnt = t.cnt;
    free(t.counted);
    return rc;
}
