#include "sinks/committee/message.h"

#include "log/hash.h"

enum { VERSION = 1, SIGNED = 132 };

bool dsdn_signing_same(const struct dsdn_signing *a, const struct dsdn_signing *b)
{
    return a->subject == b->subject && a->leader == b->leader && a->epoch == b->epoch &&
           a->sequence == b->sequence && a->view == b->view && a->attempt == b->attempt &&
           dsdn_equal32(a->digest, b->digest);
}

/* The head but for its signature, and what that signs. */
static void put_head(const struct dsdn_member_message *m, uint8_t *head, uint8_t digest[32])
{
    memset(head, 0, SIGNED);
    memcpy(head, "DSDM", 4);
    head[4] = VERSION;
    head[5] = (uint8_t)m->kind;
    head[6] = m->about.subject;
    dsdn_store16(head + 8, m->from);
    dsdn_store16(head + 10, m->about.leader);
    memcpy(head + 12, m->genesis, 32);
    dsdn_store64(head + 44, m->about.epoch);
    dsdn_store64(head + 52, m->about.sequence);
    dsdn_store32(head + 60, m->about.view);
    dsdn_store32(head + 64, m->about.attempt);
    memcpy(head + 68, m->about.digest, 32);
    dsdn_sha256(m->body.bytes, m->body.len, head + 100);
    dsdn_tagged("dsdn/member/1", head, SIGNED, digest);
}

void dsdn_member_write(const struct dsdn_member_message *m, const struct dsdn_sign_key *key,
                       uint8_t head[DSDN_MEMBER_HEAD_LEN])
{
    uint8_t digest[32];
    put_head(m, head, digest);
    dsdn_sign(key, digest, head + SIGNED);
}

int dsdn_member_read(const uint8_t *bytes, size_t len, struct dsdn_member_message *m,
                     struct dsdn_error *error)
{
    if (len < DSDN_MEMBER_HEAD_LEN || memcmp(bytes, "DSDM", 4) != 0)
        return dsdn_fail(error, DSDN_E_MALFORMED, "not a committee message");
    if (bytes[4] != VERSION || !bytes[5] || bytes[5] >= DSDN_MEMBER_KINDS || bytes[7])
        return dsdn_fail(error, DSDN_E_MALFORMED, "the message has an unsupported version or an unknown kind");
    *m = (struct dsdn_member_message){.kind = (enum dsdn_member_kind)bytes[5],
                                      .from = dsdn_load16(bytes + 8),
                                      .about = {.subject = bytes[6],
                                                .leader = dsdn_load16(bytes + 10),
                                                .epoch = dsdn_load64(bytes + 44),
                                                .sequence = dsdn_load64(bytes + 52),
                                                .view = dsdn_load32(bytes + 60),
                                                .attempt = dsdn_load32(bytes + 64)},
                                      .head = bytes,
                                      .body = {bytes + DSDN_MEMBER_HEAD_LEN, len - DSDN_MEMBER_HEAD_LEN}};
    memcpy(m->genesis, bytes + 12, 32);
    memcpy(m->about.digest, bytes + 68, 32);
    memcpy(m->body_hash, bytes + 100, 32);
    return DSDN_OK;
}

bool dsdn_member_said(const struct dsdn_member_message *m, const uint8_t key[32])
{
    uint8_t digest[32], hash[32];
    dsdn_tagged("dsdn/member/1", m->head, SIGNED, digest);
    if (!dsdn_verify(NULL, key, digest, m->head + SIGNED)) return false;
    dsdn_sha256(m->body.bytes, m->body.len, hash);
    return dsdn_equal32(hash, m->body_hash);
}

int dsdn_signers_read(const struct dsdn_members *members, const uint8_t genesis[32],
                      const struct dsdn_signing *about, struct dsdn_view body,
                      struct dsdn_frost_commitment *signers, uint32_t *cnt, struct dsdn_error *error)
{
    struct dsdn_signature signatures[DSDN_FROST_MEMBERS_MAX];
    uint8_t digests[DSDN_FROST_MEMBERS_MAX][32], head[DSDN_MEMBER_HEAD_LEN];
    struct dsdn_member_message committed = {.kind = DSDN_MEMBER_COMMITTED, .about = *about};
    memcpy(committed.genesis, genesis, 32);
    *cnt = (uint32_t)(body.len / DSDN_MEMBER_SIGNER_LEN);
    if (body.len % DSDN_MEMBER_SIGNER_LEN || *cnt < members->threshold || *cnt > members->cnt)
        return dsdn_fail(error, DSDN_E_MALFORMED, "%zu bytes are not a valid list of %u to %u signers", body.len,
                         members->threshold, members->cnt);
    for (uint32_t i = 0; i < *cnt; i++) {
        const uint8_t *p = body.bytes + (size_t)i * DSDN_MEMBER_SIGNER_LEN;
        struct dsdn_frost_commitment *signer = &signers[i];
        signer->id = dsdn_load16(p);
        memcpy(signer->hiding, p + 2, 32);
        memcpy(signer->binding, p + 34, 32);
        uint32_t place = dsdn_members_place(members, signer->id);
        if (place == DSDN_NO_MEMBER || (i && signer->id <= signers[i - 1].id))
            return dsdn_fail(error, DSDN_E_AUTHORITY, "signer %u is not a member, or is out of order", signer->id);
        committed.from = signer->id;
        committed.body = (struct dsdn_view){p + 2, 64};
        put_head(&committed, head, digests[i]);
        signatures[i] = (struct dsdn_signature){members->list[place].key, p + 66, digests[i], 32};
    }
    size_t bad = dsdn_verify_many(NULL, signatures, *cnt, NULL);
    return bad == *cnt ? DSDN_OK
                       : dsdn_fail(error, DSDN_E_SIGNATURE, "member %u did not commit to this session",
                                   signers[bad].id);
}

bool dsdn_partial_lies(const struct dsdn_members *members, struct dsdn_view sign, struct dsdn_view partial,
                       uint16_t *id)
{
    struct dsdn_member_message ask, answer;
    struct dsdn_frost_commitment signers[DSDN_FROST_MEMBERS_MAX];
    struct dsdn_frost_session session;
    uint32_t cnt;
    if (dsdn_member_read(sign.bytes, sign.len, &ask, NULL) || ask.kind != DSDN_MEMBER_SIGN ||
        dsdn_member_read(partial.bytes, partial.len, &answer, NULL) || answer.kind != DSDN_MEMBER_PARTIAL ||
        answer.body.len != 64 || !dsdn_signing_same(&ask.about, &answer.about) ||
        !dsdn_equal32(ask.genesis, answer.genesis) || !dsdn_equal32(answer.body.bytes + 32, ask.body_hash))
        return false;
    uint32_t leader = dsdn_members_place(members, ask.from), place = dsdn_members_place(members, answer.from);
    if (leader == DSDN_NO_MEMBER || place == DSDN_NO_MEMBER ||
        !dsdn_member_said(&ask, members->list[leader].key) ||
        !dsdn_member_said(&answer, members->list[place].key) ||
        dsdn_signers_read(members, ask.genesis, &ask.about, ask.body, signers, &cnt, NULL) ||
        !dsdn_frost_begin(&session, members->group_key, ask.about.digest, 32, signers, cnt, NULL))
        return false;
    *id = answer.from;
    return !dsdn_frost_partial_valid(&session, answer.from, members->list[place].share, answer.body.bytes);
}
