/* message.h: what members of a committee say to each other, each message under its author's own key, so that
 * whoever has it can show to others what was said (docs/formats/committee.md).
 *
 *      0 magic "DSDM"      4 version u8 = 1     5 kind u8         6 subject u8       7 zero u8
 *      8 from u16         10 leader u16        12 genesis[32]    44 epoch u64       52 sequence u64
 *     60 view u32         64 attempt u32       68 digest[32]    100 SHA-256 of the body
 *    132 signature[64] of H("dsdn/member/1", [0, 132))          196 body
 *
 * Members are named by their share index.  What stands from subject to digest, but for `from`, is the
 * session: it is the same in the question and in the answer. */
#ifndef DSDN_SINKS_COMMITTEE_MESSAGE_H
#define DSDN_SINKS_COMMITTEE_MESSAGE_H

#include "log/batch.h"
#include "sinks/committee/members.h"

#define DSDN_MEMBER_HEAD_LEN 196u
#define DSDN_MEMBER_SIGNER_LEN                                                                               \
    130u /* of a SIGN: id u16, hiding[32], binding[32], signature[64] of its COMMITTED */
/* The longest one: STANDS with a batch and the commitments for it. */
#define DSDN_MEMBER_MESSAGE_MAX                                                                              \
    (DSDN_MEMBER_HEAD_LEN + 64u + DSDN_MEMBER_SIGNER_LEN * DSDN_FROST_MEMBERS_MAX + DSDN_BATCH_LIMIT)

/* Question, then answer; WAITS and REFUSED answer everything. */
enum dsdn_member_kind {
    DSDN_MEMBER_LOOK = 1,      /* what have you signed for this sequence? */
    DSDN_MEMBER_STANDS = 2,    /* body: stand.h */
    DSDN_MEMBER_COMMIT = 3,    /* body: what is to be signed; would you say it? */
    DSDN_MEMBER_COMMITTED = 4, /* body: hiding[32], binding[32] */
    DSDN_MEMBER_SIGN = 5,      /* body: the signers, ascending, DSDN_MEMBER_SIGNER_LEN each */
    DSDN_MEMBER_PARTIAL = 6,   /* body: partial signature[32], SHA-256 of the body of SIGN */
    DSDN_MEMBER_BUNDLES = 7,   /* body: bundles that came in, one behind the other */
    DSDN_MEMBER_TAKEN = 8,     /* body: the keys of authors whose bundles must be sent again */
    DSDN_MEMBER_WAITS = 9,     /* body: why not yet, as text */
    DSDN_MEMBER_REFUSED = 10,  /* body: why not, as text */
    DSDN_MEMBER_BOARD = 11,    /* ceremony.h; answered by another one */
    DSDN_MEMBER_WORD = 12,     /* ceremony.h: what a board has */
    DSDN_MEMBER_KINDS
};

/* What can be signed. */
enum dsdn_subject { DSDN_SUBJECT_BATCH = 1, DSDN_SUBJECT_RECEIPT = 2 };

/* What a session is about. */
struct dsdn_signing {
    uint8_t subject;
    uint16_t leader; /* who asks */
    uint64_t epoch, sequence;
    uint32_t view, attempt;
    uint8_t digest[32]; /* that is signed; zero where nothing is */
};

struct dsdn_member_message {
    enum dsdn_member_kind kind;
    uint16_t from;
    uint8_t genesis[32];
    struct dsdn_signing about;
    uint8_t body_hash[32];
    const uint8_t *head;   /* DSDN_MEMBER_HEAD_LEN bytes, when it was read */
    struct dsdn_view body; /* the caller's */
};

bool dsdn_signing_same(const struct dsdn_signing *a, const struct dsdn_signing *b);

/* dsdn_member_write fills in *head, which goes before m->body. */
void dsdn_member_write(const struct dsdn_member_message *m, const struct dsdn_sign_key *key,
                       uint8_t head[DSDN_MEMBER_HEAD_LEN]);

/* dsdn_member_read checks the form.  MALFORMED. */
int dsdn_member_read(const uint8_t *bytes, size_t len, struct dsdn_member_message *m,
                     struct dsdn_error *error);

/* dsdn_member_said: did the owner of this key say it?  The signature comes first: who is no member gets
 * nothing hashed. */
bool dsdn_member_said(const struct dsdn_member_message *m, const uint8_t key[32]);

/* dsdn_signers_read reads the body of a SIGN: enough members, each of whom committed to this very session.
 * *signers: room for DSDN_FROST_MEMBERS_MAX.  MALFORMED, AUTHORITY, SIGNATURE. */
int dsdn_signers_read(const struct dsdn_members *members, const uint8_t genesis[32],
                      const struct dsdn_signing *about, struct dsdn_view body,
                      struct dsdn_frost_commitment *signers, uint32_t *cnt, struct dsdn_error *error);

/* dsdn_partial_lies: do a SIGN and the PARTIAL that answers it prove that its author sent a wrong partial
 * signature?  Both are whole messages.  *id: whose. */
bool dsdn_partial_lies(const struct dsdn_members *members, struct dsdn_view sign, struct dsdn_view partial,
                       uint16_t *id);

#endif
