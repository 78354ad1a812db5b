#include "sinks/committee/ceremony.h"

#include "log/hash.h"
#include "sinks/committee/message.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

enum { OPENING, PACKAGE, SHARES, READY, STAGES };
enum { COMPLAINT = 2 + DSDN_DKG_COMPLAINT_LEN };
enum { OTHER_MEMBERS = UINT16_MAX };

struct dsdn_ceremony {
    struct dsdn_ceremony_options options;
    uint32_t place; /* of this member */
    struct dsdn_members members;
    uint8_t name[32];    /* of the group to be; stands where a genesis would */
    uint8_t session[32]; /* of this ceremony, once it is open */
    struct dsdn_buffer words[STAGES][DSDN_FROST_MEMBERS_MAX]; /* whole messages; empty: not said yet */
    struct dsdn_buffer second;                                /* a word that contradicts one of them */
    struct dsdn_buffer board;                                 /* all of them ... */
    uint8_t digest[32];                                       /* ... and their hash */
    uint8_t theirs[DSDN_FROST_MEMBERS_MAX][32];               /* that hash, as the others said it last ... */
    uint8_t shown[DSDN_FROST_MEMBERS_MAX][32];                /* ... and as they were told it */
    uint8_t transcript[32];
    /* Of a member that runs with other options: its threshold, or OTHER_MEMBERS; 0: none was heard of. */
    uint16_t differs[DSDN_FROST_MEMBERS_MAX];
    struct dsdn_error failure;
    struct dsdn_dkg_secret_dealer dealer;
};

/* ---- words ---- */

static struct dsdn_view body_of(const struct dsdn_buffer *word)
{
    return (struct dsdn_view){word->bytes + DSDN_MEMBER_HEAD_LEN, word->len - DSDN_MEMBER_HEAD_LEN};
}

static uint32_t said(const struct dsdn_ceremony *c, int stage)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < c->members.cnt; i++) cnt += c->words[stage][i].len != 0;
    return cnt;
}

static int put_on_board(struct dsdn_ceremony *c, const struct dsdn_buffer *word, struct dsdn_error *error)
{
    uint8_t len[4];
    if (!word->len) return DSDN_OK;
    dsdn_store32(len, (uint32_t)word->len);
    int rc = dsdn_buffer_add(&c->board, len, sizeof len, error);
    return rc ? rc : dsdn_buffer_add(&c->board, word->bytes, word->len, error);
}

static int write_board(struct dsdn_ceremony *c, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    c->board.len = 0;
    for (int stage = 0; stage < STAGES; stage++)
        for (uint32_t i = 0; i < c->members.cnt && !rc; i++) rc = put_on_board(c, &c->words[stage][i], error);
    if (!rc) rc = put_on_board(c, &c->second, error);
    dsdn_sha256(c->board.bytes, c->board.len, c->digest);
    return rc;
}

static int write_message(const struct dsdn_ceremony *c, enum dsdn_member_kind kind, int stage,
                         const uint8_t digest[32], struct dsdn_view body, struct dsdn_buffer *out,
                         struct dsdn_error *error)
{
    uint8_t head[DSDN_MEMBER_HEAD_LEN];
    uint16_t id = (uint16_t)(c->place + 1);
    struct dsdn_member_message m = {
        .kind = kind, .from = id, .about = {.leader = id, .sequence = (uint64_t)stage}, .body = body};
    memcpy(m.genesis, c->name, 32);
    memcpy(m.about.digest, digest, 32);
    dsdn_member_write(&m, c->options.key, head);
    out->len = 0;
    int rc = dsdn_buffer_add(out, head, sizeof head, error);
    return rc || !body.len ? rc : dsdn_buffer_add(out, body.bytes, body.len, error);
}

static int say(struct dsdn_ceremony *c, int stage, struct dsdn_view body, struct dsdn_error *error)
{
    int rc = write_message(c, DSDN_MEMBER_WORD, stage, c->session, body, &c->words[stage][c->place], error);
    return rc ? rc : write_board(c, error);
}

static void fail(struct dsdn_ceremony *c, int code, uint32_t place, const char *what)
{
    char key[65];
    dsdn_hex_encode(c->members.list[place].key, 32, key);
    if (!c->failure.code) dsdn_fail(&c->failure, code, "member %u (%s) %s", place + 1, key, what);
}

/* Takes a word in.  Old ceremonies of the same members have other sessions: theirs are passed over. */
static void take_word(struct dsdn_ceremony *c, struct dsdn_view bytes)
{
    struct dsdn_member_message m;
    if (dsdn_member_read(bytes.bytes, bytes.len, &m, NULL) || m.kind != DSDN_MEMBER_WORD ||
        m.about.sequence >= STAGES || !m.from || m.from > c->members.cnt || !dsdn_equal32(m.genesis, c->name))
        return;
    const size_t lens[STAGES] = {32, 32 * (size_t)c->members.threshold + 96, 32 * (size_t)c->members.cnt, 32};
    int stage = (int)m.about.sequence;
    bool complaint = stage == READY && m.body.len == COMPLAINT;
    struct dsdn_buffer *word = &c->words[stage][m.from - 1];
    bool same = word->len == bytes.len && memcmp(word->bytes, bytes.bytes, bytes.len) == 0;
    if (same || (m.body.len != lens[stage] && !complaint) ||
        !dsdn_equal32(m.about.digest, stage ? c->session : (const uint8_t[32]){0}) ||
        !dsdn_member_said(&m, c->members.list[m.from - 1].key))
        return;
    if (!word->len) {
        if (dsdn_buffer_add(word, bytes.bytes, bytes.len, NULL)) word->len = 0; /* it comes again */
        return;
    }
    if (c->second.len || dsdn_buffer_add(&c->second, bytes.bytes, bytes.len, NULL)) return;
    if (stage == OPENING)
        fail(c, DSDN_E_INCOMPLETE, m.from - 1, "was started twice; restart the DKG on all machines");
    else
        fail(c, DSDN_E_EQUIVOCATION, m.from - 1,
             "signed conflicting messages for different members; restart without it");
}

/* The words of the first stage name the session that the others belong to. */
static void open_session(struct dsdn_ceremony *c)
{
    struct dsdn_sha256 s;
    if (!dsdn_zero32(c->session) || said(c, OPENING) < c->members.cnt) return;
    dsdn_tag_init(&s, "dsdn/ceremony/session/1");
    dsdn_sha256_update(&s, c->name, 32);
    for (uint32_t i = 0; i < c->members.cnt; i++)
        dsdn_sha256_update(&s, body_of(&c->words[OPENING][i]).bytes, 32);
    dsdn_sha256_final(&s, c->session);
}

/* ---- showing each other what there is ---- */

static int show(struct dsdn_ceremony *c, uint32_t member, struct dsdn_buffer *out, struct dsdn_error *error)
{
    struct dsdn_view all = {c->board.bytes, c->board.len};
    if (dsdn_equal32(c->theirs[member], c->digest)) all.len = 0;
    memcpy(c->shown[member], c->digest, 32);
    return write_message(c, DSDN_MEMBER_BOARD, 0, c->digest, all, out, error);
}

int dsdn_ceremony_ask(struct dsdn_ceremony *c, uint32_t member, struct dsdn_buffer *out,
                      struct dsdn_error *error)
{
    return show(c, member, out, error);
}

static void name_group(const struct dsdn_members *members, uint16_t threshold, uint8_t name[32])
{
    struct dsdn_sha256 s;
    uint8_t bytes[2];
    dsdn_tag_init(&s, "dsdn/ceremony/1");
    dsdn_store16(bytes, threshold);
    dsdn_sha256_update(&s, bytes, sizeof bytes);
    for (uint32_t i = 0; i < members->cnt; i++) dsdn_sha256_update(&s, members->list[i].key, 32);
    dsdn_sha256_final(&s, name);
}

/* A board with another group name.  If one of our members signed it, the name shows what differs.  With another
 * list its number may differ too, so every key is tried. */
static bool note_difference(struct dsdn_ceremony *c, const struct dsdn_member_message *m, uint32_t *member)
{
    uint8_t name[32];
    uint32_t i = 0;
    while (i < c->members.cnt && (i == c->place || !dsdn_member_said(m, c->members.list[i].key))) i++;
    if (i == c->members.cnt) return false;
    *member = i;
    c->differs[i] = OTHER_MEMBERS;
    for (uint16_t threshold = 1; threshold <= c->members.cnt; threshold++) {
        name_group(&c->members, threshold, name);
        if (dsdn_equal32(name, m->genesis)) c->differs[i] = threshold;
    }
    return true;
}

static bool look_at(struct dsdn_ceremony *c, struct dsdn_view message, uint32_t *member)
{
    struct dsdn_member_message m;
    if (dsdn_member_read(message.bytes, message.len, &m, NULL) || m.kind != DSDN_MEMBER_BOARD) return false;
    if (!dsdn_equal32(m.genesis, c->name)) return note_difference(c, &m, member);
    if (!m.from || m.from > c->members.cnt || m.from == c->place + 1 ||
        !dsdn_member_said(&m, c->members.list[m.from - 1].key))
        return false;
    *member = m.from - 1u;
    memcpy(c->theirs[*member], m.about.digest, 32);
    for (struct dsdn_view left = m.body; left.len >= 4;) {
        size_t len = dsdn_load32(left.bytes);
        if (len > left.len - 4) break;
        take_word(c, (struct dsdn_view){left.bytes + 4, len});
        open_session(c);
        left = (struct dsdn_view){left.bytes + 4 + len, left.len - 4 - len};
    }
    return !write_board(c, NULL);
}

int dsdn_ceremony_hear(struct dsdn_ceremony *c, struct dsdn_view message, struct dsdn_buffer *out,
                       struct dsdn_error *error)
{
    uint32_t member;
    out->len = 0;
    return look_at(c, message, &member) ? show(c, member, out, error) : DSDN_OK;
}

void dsdn_ceremony_take(struct dsdn_ceremony *c, struct dsdn_view message)
{
    uint32_t member;
    look_at(c, message, &member);
}

bool dsdn_ceremony_told(const struct dsdn_ceremony *c)
{
    for (uint32_t i = 0; i < c->members.cnt; i++)
        if (i != c->place &&
            (!dsdn_equal32(c->theirs[i], c->digest) || !dsdn_equal32(c->shown[i], c->digest)))
            return false;
    return true;
}

/* ---- stage by stage ---- */

static struct dsdn_dkg_package package_of(const struct dsdn_ceremony *c, uint32_t place)
{
    const uint8_t *body = body_of(&c->words[PACKAGE][place]).bytes,
                  *key = body + 32 * (size_t)c->members.threshold;
    return (struct dsdn_dkg_package){.session = c->session,
                                     .dealer = (uint16_t)(place + 1),
                                     .threshold = c->members.threshold,
                                     .commitments = body,
                                     .one_time_key = key,
                                     .proof = key + 32};
}

static int deal(struct dsdn_ceremony *c, struct dsdn_error *error)
{
    uint8_t random[32], body[32 * DSDN_FROST_MEMBERS_MAX + 96];
    if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random)
        return dsdn_fail_errno(error, errno, "cannot get random bytes for a key");
    bool good =
        dsdn_dkg_begin(&c->dealer, c->session, (uint16_t)(c->place + 1), c->members.threshold, random);
    dsdn_frost_wipe(random, sizeof random);
    if (!good) return dsdn_fail(error, DSDN_E_USAGE, "invalid number of signers: %u", c->members.threshold);
    struct dsdn_dkg_package p = dsdn_dkg_published(&c->dealer);
    size_t len = 32 * (size_t)p.threshold;
    memcpy(body, p.commitments, len);
    memcpy(body + len, p.one_time_key, 32);
    memcpy(body + len + 32, p.proof, 64);
    return say(c, PACKAGE, (struct dsdn_view){body, len + 96}, error);
}

static int hand_out(struct dsdn_ceremony *c, struct dsdn_error *error)
{
    uint8_t body[DSDN_FROST_MEMBERS_MAX][32] = {{0}};
    for (uint32_t i = 0; i < c->members.cnt; i++) {
        struct dsdn_dkg_package p = package_of(c, i);
        if (!dsdn_dkg_package_valid(&p)) {
            fail(c, DSDN_E_PROOF, i, "sent an invalid proof for its part of the key; restart without it");
            return DSDN_OK;
        }
        if (i != c->place) dsdn_dkg_seal(&c->dealer, (uint16_t)(i + 1), c->members.list[i].key, body[i]);
    }
    return say(c, SHARES, (struct dsdn_view){body[0], 32 * (size_t)c->members.cnt}, error);
}

static const uint8_t *sealed_for(const struct dsdn_ceremony *c, uint32_t dealer, uint32_t member)
{
    return body_of(&c->words[SHARES][dealer]).bytes + 32 * (size_t)member;
}

/* A share does not fit: everybody can see from this who lied. */
static int complain(struct dsdn_ceremony *c, uint32_t dealer, struct dsdn_error *error)
{
    uint8_t body[COMPLAINT], random[32];
    struct dsdn_dkg_package p = package_of(c, dealer);
    if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random)
        return dsdn_fail_errno(error, errno, "cannot get random bytes for a complaint");
    dsdn_store16(body, (uint16_t)(dealer + 1));
    if (!dsdn_dkg_complain(&p, (uint16_t)(c->place + 1), c->options.key, random, body + 2))
        return dsdn_fail(error, DSDN_E_PROOF, "a package changed while it was read");
    return say(c, READY, (struct dsdn_view){body, sizeof body}, error);
}

static void write_transcript(struct dsdn_ceremony *c)
{
    struct dsdn_sha256 s;
    dsdn_tag_init(&s, "dsdn/transcript/1");
    for (int stage = OPENING; stage < READY; stage++)
        for (uint32_t i = 0; i < c->members.cnt; i++)
            dsdn_sha256_update(&s, c->words[stage][i].bytes, c->words[stage][i].len);
    dsdn_sha256_final(&s, c->transcript);
}

/* Opens what the others sent, and adds it up. */
static int gather(struct dsdn_ceremony *c, struct dsdn_error *error)
{
    struct dsdn_dkg_package packages[DSDN_FROST_MEMBERS_MAX];
    uint8_t shares[DSDN_FROST_MEMBERS_MAX][32], publics[DSDN_FROST_MEMBERS_MAX][32];
    uint16_t ids[DSDN_FROST_MEMBERS_MAX];
    struct dsdn_frost_secret_share share;
    uint32_t cnt = 0, n = c->members.cnt;
    int rc = DSDN_OK;
    bool good = true;
    write_transcript(c);
    for (uint32_t i = 0; i < n && good; i++) {
        packages[i] = package_of(c, i);
        ids[i] = (uint16_t)(i + 1);
        if (i == c->place) continue;
        good = dsdn_dkg_open(&packages[i], (uint16_t)(c->place + 1), c->options.key,
                             sealed_for(c, i, c->place), shares[cnt++]);
        if (!good) rc = complain(c, i, error);
    }
    if (good) {
        good = dsdn_dkg_group(packages, n, ids, n, c->members.group_key, publics[0]) &&
               dsdn_dkg_finish(&c->dealer, shares[0], cnt, c->members.group_key, publics[c->place], &share);
        if (!good) rc = dsdn_fail(error, DSDN_E_PROOF, "the members' shares do not combine into a valid key");
    }
    for (uint32_t i = 0; good && i < n; i++) memcpy(c->members.list[i].share, publics[i], 32);
    if (good) rc = c->options.keep(c->options.self, &share, publics[c->place], error);
    dsdn_frost_wipe(&share, sizeof share);
    dsdn_frost_wipe(shares, sizeof shares);
    if (rc || !good) return rc;
    return say(c, READY, (struct dsdn_view){c->transcript, 32}, error);
}

/* A member complains of a dealer, or saw other words. */
static void judge_last(struct dsdn_ceremony *c)
{
    for (uint32_t i = 0; i < c->members.cnt; i++) {
        const struct dsdn_buffer *word = &c->words[READY][i];
        if (!word->len) continue;
        struct dsdn_view body = body_of(word);
        uint32_t dealer = body.len == COMPLAINT ? dsdn_load16(body.bytes) - 1u : 0;
        if (body.len == 32) {
            if (!dsdn_equal32(body.bytes, c->transcript))
                fail(c, DSDN_E_EQUIVOCATION, i, "finished with a different transcript; restart without it");
        } else if (dealer >= c->members.cnt || dealer == i) {
            fail(c, DSDN_E_PROOF, i, "sent a complaint that names no valid member; restart without it");
        } else {
            struct dsdn_dkg_package p = package_of(c, dealer);
            bool holds = dsdn_dkg_complaint_holds(&p, (uint16_t)(i + 1), c->members.list[i].key,
                                                  sealed_for(c, dealer, i), body.bytes + 2);
            fail(c, DSDN_E_PROOF, holds ? dealer : i,
                 holds ? "sent a wrong share; restart without it"
                       : "complained about a valid share; restart without it");
        }
    }
}

bool dsdn_ceremony_differs(const struct dsdn_ceremony *c, struct dsdn_error *what)
{
    char key[65];
    uint32_t i = 0;
    while (i < c->members.cnt && (!c->differs[i] || c->words[OPENING][i].len)) i++;
    if (i == c->members.cnt) return false;
    dsdn_hex_encode(c->members.list[i].key, 32, key);
    if (c->differs[i] == OTHER_MEMBERS)
        dsdn_fail(what, DSDN_E_AGAIN, "member %u (%s) runs with a different list of members", i + 1, key);
    else
        dsdn_fail(what, DSDN_E_AGAIN, "member %u (%s) runs with threshold %u, and this member with %u", i + 1, key,
                  c->differs[i], c->members.threshold);
    return true;
}

/* Who has not said his word yet. */
static int waits(const struct dsdn_ceremony *c, int stage, struct dsdn_error *error)
{
    char who[200] = "";
    int len = 0;
    for (uint32_t i = 0; i < c->members.cnt && len < (int)sizeof who - 16; i++)
        if (!c->words[stage][i].len) len += snprintf(who + len, sizeof who - (size_t)len, " %u", i + 1);
    return dsdn_fail(error, DSDN_E_AGAIN, "stage %d of 4 is waiting for member%s", stage + 1, who);
}

int dsdn_ceremony_step(struct dsdn_ceremony *c, struct dsdn_error *error)
{
    static int (*const next[])(struct dsdn_ceremony *, struct dsdn_error *) = {deal, hand_out, gather};
    int rc = DSDN_OK;
    open_session(c);
    for (int stage = PACKAGE; stage < STAGES && !rc && !c->failure.code; stage++)
        if (said(c, stage - 1) == c->members.cnt && !c->words[stage][c->place].len)
            rc = next[stage - 1](c, error);
    if (rc) return rc;
    if (c->words[READY][c->place].len) judge_last(c);
    if (c->failure.code) {
        if (error) *error = c->failure;
        return c->failure.code;
    }
    for (int stage = 0; stage < STAGES; stage++)
        if (said(c, stage) < c->members.cnt) return waits(c, stage, error);
    return DSDN_OK;
}

/* ---- opening and closing ---- */

static int check(const struct dsdn_ceremony_options *o, uint32_t *place, struct dsdn_error *error)
{
    *place = DSDN_NO_MEMBER;
    if (!o->cnt || o->cnt > DSDN_FROST_MEMBERS_MAX || !o->threshold || o->threshold > o->cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "invalid threshold: %u of %u members", o->threshold, o->cnt);
    for (uint32_t i = 0; i < o->cnt; i++) {
        if (!dsdn_key_valid(o->members[i]) || (i && memcmp(o->members[i - 1], o->members[i], 32) >= 0))
            return dsdn_fail(error, DSDN_E_USAGE, "member %u has an invalid key or is listed twice", i + 1);
        if (dsdn_equal32(o->members[i], o->key->public_key)) *place = i;
    }
    return *place != DSDN_NO_MEMBER ? DSDN_OK
                                    : dsdn_fail(error, DSDN_E_USAGE, "this key is not in the list of members");
}

int dsdn_ceremony_new(const struct dsdn_ceremony_options *options, struct dsdn_ceremony **out,
                      struct dsdn_error *error)
{
    uint8_t random[32];
    uint32_t place;
    *out = NULL;
    int rc = check(options, &place, error);
    if (rc) return rc;
    struct dsdn_ceremony *c = calloc(1, sizeof *c);
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a ceremony");
    c->options = *options;
    c->place = place;
    c->members.cnt = options->cnt;
    c->members.threshold = options->threshold;
    for (uint32_t i = 0; i < options->cnt; i++) {
        c->members.list[i].id = (uint16_t)(i + 1);
        memcpy(c->members.list[i].key, options->members[i], 32);
    }
    name_group(&c->members, options->threshold, c->name);
    if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random)
        rc = dsdn_fail_errno(error, errno, "cannot get random bytes for the DKG");
    else
        rc = say(c, OPENING, (struct dsdn_view){random, sizeof random}, error);
    if (rc)
        dsdn_ceremony_free(c);
    else
        *out = c;
    return rc;
}

void dsdn_ceremony_free(struct dsdn_ceremony *c)
{
    if (!c) return;
    for (int stage = 0; stage < STAGES; stage++)
        for (uint32_t i = 0; i < DSDN_FROST_MEMBERS_MAX; i++) dsdn_buffer_free(&c->words[stage][i]);
    dsdn_buffer_free(&c->second);
    dsdn_buffer_free(&c->board);
    dsdn_frost_wipe(&c->dealer, sizeof c->dealer);
    free(c);
}

void dsdn_ceremony_result(const struct dsdn_ceremony *c, struct dsdn_members *members, uint8_t transcript[32])
{
    *members = c->members;
    memcpy(transcript, c->transcript, 32);
}
