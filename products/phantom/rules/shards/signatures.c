/* signatures.c: collecting and verifying the signatures of links. */
#include "products/phantom/rules/shards/signatures.h"

#include "log/hash.h"

enum { NAME_LEN = 12, KEY_LEN = NAME_LEN + 32 };

static void message(const char *tag, const uint8_t genesis[32], uint32_t epoch, uint64_t sequence, const uint8_t hash[32],
                    uint8_t out[32])
{
    uint8_t bytes[32 + 4 + 8 + 32];
    memcpy(bytes, genesis, 32);
    dsdn_store32(bytes + 32, epoch);
    dsdn_store64(bytes + 36, sequence);
    memcpy(bytes + 44, hash, 32);
    dsdn_tagged(tag, bytes, sizeof bytes, out);
}

void phantom_link_message(const uint8_t genesis[32], uint32_t epoch, uint64_t sequence, const uint8_t hash[32], uint8_t out[32])
{
    message("phantom/link/1", genesis, epoch, sequence, hash, out);
}

void phantom_signers_message(const uint8_t genesis[32], struct phantom_link_name name, const uint8_t hash[32], uint8_t out[32])
{
    if (name.sequence) phantom_link_message(genesis, name.epoch, name.sequence, hash, out);
    else message("phantom/announcement/1", genesis, name.epoch, 0, hash, out);
}

static const uint8_t *row_key(struct phantom_link_name name, const uint8_t *seat, uint8_t key[KEY_LEN])
{
    dsdn_store64_be(key, name.sequence);
    dsdn_store32_be(key + 8, name.epoch);
    if (seat) memcpy(key + NAME_LEN, seat, 32);
    return key;
}

/* Finds the rows of one link in the order of the seat keys, and returns their number. */
static uint32_t rows_of(const struct dsdn_state *s, struct phantom_link_name name, uint32_t rows[PHANTOM_SEATS_MAX])
{
    uint8_t key[KEY_LEN];
    struct dsdn_walk walk;
    uint32_t cnt = 0;
    dsdn_walk_begin(&walk, &s->tables[phantom_TABLE_link_signature], 0, row_key(name, NULL, key), NAME_LEN);
    while (cnt < PHANTOM_SEATS_MAX && (rows[cnt] = dsdn_walk_next(&walk)) != DSDN_NO_ROW) cnt++;
    return cnt;
}

void phantom_signatures_request(struct dsdn_state *s, uint64_t sequence, const uint8_t *hash)
{
    struct phantom_link_name name = {sequence, dsdn_head(s)->quorum_set};
    struct phantom_members members;
    uint8_t key[KEY_LEN];
    phantom_members_current(s, &members);
    for (uint32_t i = 0; i < members.cnt; i++) {
        if (phantom_link_signature_find(s, row_key(name, members.keys[i], key)) != DSDN_NO_ROW) continue;
        uint32_t row = phantom_link_signature_insert(s, key);
        if (hash) memcpy(phantom_link_signature_edit(s, row)->hash, hash, 32);
    }
}

/* Erases the rows whose name is at least `from` and below `to`. */
static void erase_between(struct dsdn_state *s, struct phantom_link_name from, struct phantom_link_name to)
{
    uint8_t first[KEY_LEN], end[KEY_LEN];
    row_key(from, NULL, first);
    row_key(to, NULL, end);
    for (;;) {
        struct dsdn_walk walk;
        dsdn_walk_seek(&walk, &s->tables[phantom_TABLE_link_signature], 0, first, 0, first, NAME_LEN);
        uint32_t row = dsdn_walk_next(&walk);
        if (row == DSDN_NO_ROW || memcmp(phantom_link_signature_at(s, row), end, NAME_LEN) >= 0) return;
        phantom_link_signature_erase(s, row);
    }
}

void phantom_signatures_prune(struct dsdn_state *s, uint64_t sequence, uint64_t epoch)
{
    erase_between(s, (struct phantom_link_name){0, 0}, (struct phantom_link_name){0, (uint32_t)epoch});
    erase_between(s, (struct phantom_link_name){1, 0}, (struct phantom_link_name){sequence, 0});
}

const struct phantom_row_link_signature *phantom_signature_row(const struct dsdn_state *s, struct phantom_link_name name,
                                                               const uint8_t *seat)
{
    uint8_t key[KEY_LEN];
    struct dsdn_walk walk;
    row_key(name, seat, key);
    if (!seat) dsdn_walk_begin(&walk, &s->tables[phantom_TABLE_link_signature], 0, key, NAME_LEN);
    uint32_t row = seat ? phantom_link_signature_find(s, key) : dsdn_walk_next(&walk);
    return row == DSDN_NO_ROW ? NULL : phantom_link_signature_at(s, row);
}

static bool has_signed(const struct phantom_row_link_signature *row, const uint8_t hash[32])
{
    return row->signature_len && dsdn_equal32(row->hash, hash);
}

static bool is_supermajority(uint32_t signed_cnt, uint32_t cnt)
{
    return 3 * signed_cnt > 2 * cnt;
}

bool phantom_signatures_complete(const struct dsdn_state *s, struct phantom_link_name name, const uint8_t hash[32])
{
    uint32_t rows[PHANTOM_SEATS_MAX], cnt = rows_of(s, name, rows), signed_cnt = 0;
    for (uint32_t i = 0; i < cnt; i++) signed_cnt += has_signed(phantom_link_signature_at(s, rows[i]), hash);
    return is_supermajority(signed_cnt, cnt);
}

uint8_t *phantom_signers_put(const struct dsdn_state *s, struct phantom_link_name name, const uint8_t hash[32], uint8_t *out)
{
    uint32_t rows[PHANTOM_SEATS_MAX], cnt = rows_of(s, name, rows);
    memcpy(out, dsdn_head(s)->genesis, 32);
    dsdn_store32(out + 32, name.epoch);
    dsdn_store64(out + 36, name.sequence);
    out = dsdn_varint_put(out + (name.sequence ? 44 : 36), cnt);
    for (uint32_t i = 0; i < cnt; i++) {
        const struct phantom_row_link_signature *row = phantom_link_signature_at(s, rows[i]);
        memcpy(out, row->seat, 32);
        out[32] = has_signed(row, hash);
        if (out[32]) memcpy(out + 33, row->signature, 64);
        out += out[32] ? 97 : 33;
    }
    return out;
}

int phantom_signers_check(struct dsdn_list signers, const uint8_t genesis[32], struct phantom_link_name name, const uint8_t hash[32],
                          struct dsdn_error *error)
{
    struct dsdn_signature signatures[PHANTOM_SEATS_MAX];
    uint8_t digest[32];
    uint32_t cnt = signers.count, signed_cnt = 0;
    phantom_signers_message(genesis, name, hash, digest);
    for (const uint8_t *last = NULL; signers.count;) {
        struct phantom_rec_signer signer = phantom_next_signer(&signers);
        if (last && memcmp(last, signer.seat, 32) >= 0) return dsdn_fail(error, DSDN_E_MALFORMED, "the signers of the link are not in ascending order");
        if (signer.signature) signatures[signed_cnt++] = (struct dsdn_signature){signer.seat, signer.signature, digest, 32};
        last = signer.seat;
    }
    if (!is_supermajority(signed_cnt, cnt))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "%u of %u seats signed the link; it needs more than two thirds", signed_cnt, cnt);
    size_t bad = dsdn_verify_many(NULL, signatures, signed_cnt, NULL);
    return bad == signed_cnt ? DSDN_OK : dsdn_fail(error, DSDN_E_SIGNATURE, "signature %zu of the link does not verify", bad);
}

void phantom_signers_hash(struct dsdn_list signers, uint8_t out[32])
{
    struct phantom_members members = {0};
    while (signers.count) memcpy(members.keys[members.cnt++], phantom_next_signer(&signers).seat, 32);
    phantom_members_hash(&members, out);
}

int phantom_link_signed_check(const struct phantom_ev_link_signed *e, const uint8_t genesis[32], struct dsdn_error *error)
{
    uint8_t digest[32];
    phantom_signers_message(genesis, (struct phantom_link_name){e->sequence, e->epoch}, e->hash, digest);
    if (dsdn_verify(NULL, e->seat, digest, e->signature)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_SIGNATURE, "the seat's signature of the link does not verify");
}

/* Signatures after the supermajority are refused, so that every relayer makes the same event. */
dsdn_outcome phantom_link_signed_judge(const struct dsdn_state *s, const struct phantom_ev_link_signed *e)
{
    struct phantom_link_name name = {e->sequence, e->epoch};
    const struct phantom_row_link_signature *row = phantom_signature_row(s, name, e->seat);
    bool wanted = row && !row->signature_len && (e->sequence || dsdn_equal32(row->hash, e->hash));
    return wanted && !phantom_signatures_complete(s, name, e->hash) ? DSDN_OUTCOME_OK : PHANTOM_REFUSE(NOT_REQUESTED);
}

dsdn_outcome phantom_reduce_link_signed(struct dsdn_context *c, const struct phantom_ev_link_signed *e)
{
    dsdn_outcome outcome = phantom_link_signed_judge(c->state, e);
    if (outcome) return outcome;
    uint8_t key[KEY_LEN];
    row_key((struct phantom_link_name){e->sequence, e->epoch}, e->seat, key);
    struct phantom_row_link_signature *row = phantom_link_signature_edit(c->state, phantom_link_signature_find(c->state, key));
    memcpy(row->hash, e->hash, 32);
    memcpy(row->signature, e->signature, 64);
    row->signature_len = 64;
    return DSDN_OUTCOME_OK;
}
