/* draft.h: partially signed transactions (docs/formats/phantom-wallet.md).
 *
 * A draft is a payment, a bond or the unlocking of a bond, with the signatures collected so far.  All of them
 * sign the draft's id, so there is one for each key, however many inputs that key locks.  A draft holds no
 * pointers and no secret keys, and can be copied. */
#ifndef PHANTOM_WALLET_DRAFT_H
#define PHANTOM_WALLET_DRAFT_H

#include "log/io.h"
#include "products/phantom/rules/seats/build.h"
#include "products/phantom/wallet/address.h"
#include "products/phantom/wallet/keys.h"
#include "products/phantom/wallet/policy.h"

#define PHANTOM_DRAFT_MAX  (256u << 10) /* bytes of JSON */
#define PHANTOM_DRAFT_KEYS 136u         /* paths, and signatures */

struct phantom_datum {
    uint8_t len, bytes[PHANTOM_DATUM_MAX];
};

static inline bool phantom_datum_equal(const struct phantom_datum *a, const struct phantom_datum *b)
{
    return a->len == b->len && memcmp(a->bytes, b->bytes, a->len) == 0;
}

/* An unspent output. */
struct phantom_coin {
    uint8_t id[32];
    uint32_t index;
    uint64_t value;
    uint8_t kind, lock[32];
    struct phantom_datum datum;
};

struct phantom_draft_output {
    uint64_t value;
    struct phantom_address address; /* the lock of a silent address is zero until the inputs are signed */
    struct phantom_datum datum;
};

struct phantom_draft_member {
    bool has_nonce, has_partial;
    uint8_t nonce[66], partial[32];
};

struct phantom_draft {
    uint16_t type; /* PHANTOM_TYPE_utxo_tx_submitted, _bond_locked or _bond_unlocked */
    uint8_t shard, genesis[32];
    uint64_t not_before;
    uint32_t input_cnt, output_cnt;
    struct phantom_coin inputs[PHANTOM_TX_ITEMS_MAX];
    struct phantom_draft_output outputs[PHANTOM_TX_ITEMS_MAX];

    /* A bond has the enrolment and the amount; its operator signature is zero until it is made.  An unlocking
     * has enrolment.seat, enrolment.bond_key, bond_id, no inputs, and one output of value 0. */
    struct phantom_enrolment enrolment;
    uint64_t amount;
    uint8_t bond_id[32];

    struct phantom_policy policy;                                /* of the inputs that are shared */
    struct phantom_draft_member members[PHANTOM_POLICY_MEMBERS]; /* in the order of policy.members */

    uint32_t path_cnt, signature_cnt, preimage_cnt;
    struct {
        uint8_t key[32];
        struct phantom_path path;
    } paths[PHANTOM_DRAFT_KEYS]; /* hints for signers, who verify them */
    struct {
        uint8_t key[32], bytes[64];
    } signatures[PHANTOM_DRAFT_KEYS];
    uint8_t preimages[PHANTOM_PREDICATE_LEAVES][32];
};

/* ---- contents (draft.c) ---- */

/* phantom_draft_sort puts inputs and outputs into the order that the ledger requires. */
void phantom_draft_sort(struct phantom_draft *draft);
void phantom_draft_id(const struct phantom_draft *draft, uint8_t id[32]);

/* phantom_draft_fee returns UINT64_MAX if the outputs are worth more than the inputs. */
uint64_t phantom_draft_fee(const struct phantom_draft *draft);

/* phantom_draft_spends returns true if an input equals the coin in every field. */
bool phantom_draft_spends(const struct phantom_draft *draft, const struct phantom_coin *coin);

/* phantom_draft_len returns the largest length that the finished payload can have. */
uint32_t phantom_draft_len(const struct phantom_draft *draft);

/* phantom_draft_check verifies the form of a draft, and every signature that it has. */
int phantom_draft_check(const struct phantom_draft *draft, struct dsdn_error *error);

/* phantom_draft_set_seat_address accepts only printable ASCII without spaces, which is safe to show. */
bool phantom_draft_set_seat_address(struct phantom_draft *draft, const char *address);

/* These ignore a key that is already present, and an entry for which there is no room. */
void phantom_draft_add_path(struct phantom_draft *draft, const uint8_t key[32], const struct phantom_path *path);
void phantom_draft_add_signature(struct phantom_draft *draft, const uint8_t key[32], const uint8_t signature[64]);

/* These return NULL if there is none. */
const struct phantom_path *phantom_draft_path(const struct phantom_draft *draft, const uint8_t key[32]);
const uint8_t *phantom_draft_signature(const struct phantom_draft *draft, const uint8_t key[32]);

/* phantom_draft_add_preimage fails unless the policy has a leaf for the preimage. */
int phantom_draft_add_preimage(struct phantom_draft *draft, const uint8_t preimage[32], struct dsdn_error *error);

/* phantom_draft_combine adds what another copy of the same transaction has collected. */
int phantom_draft_combine(struct phantom_draft *draft, const struct phantom_draft *other, struct dsdn_error *error);

/* phantom_draft_finish encodes the event and runs the ledger's stateless check.  INCOMPLETE says what is missing. */
int phantom_draft_finish(const struct phantom_draft *draft, uint8_t payload[PHANTOM_TX_MAX], uint32_t *len,
                         struct dsdn_error *error);

/* ---- signing (draft_sign.c, draft_musig.c) ---- */

struct phantom_signer {
    const struct phantom_keys *keys; /* signs with the roles whose secrets it has */
    const struct dsdn_io *io;
    const char *dir; /* for MuSig2 nonces */
};

/* phantom_draft_sign adds whatever the signer can add now, and counts it in *added: signatures, MuSig2 nonces
 * and partial signatures.  USAGE if the draft has no preimage and no key of the signer has a part in it. */
int phantom_draft_sign(struct phantom_draft *draft, const struct phantom_signer *signer, uint32_t *added,
                       struct dsdn_error *error);

/* phantom_draft_sign_member takes the next step, if any, for one member of a group of the policy. */
int phantom_draft_sign_member(struct phantom_draft *draft, const struct phantom_policy_node *group, uint32_t member,
                              const uint8_t secret[32], const struct phantom_signer *signer, uint32_t *added,
                              struct dsdn_error *error);

/* phantom_draft_group_signature verifies the nonces and partial signatures of a group.  It returns INCOMPLETE
 * if they are good but not all there. */
int phantom_draft_group_signature(const struct phantom_draft *draft, const struct phantom_policy_node *group,
                                  uint8_t signature[64], struct dsdn_error *error);

#define PHANTOM_NEXT_SIGNERS     3u
#define PHANTOM_NEXT_SIGNERS_CAP (PHANTOM_NEXT_SIGNERS * (PHANTOM_KEY_TEXT_CAP + 2) + 48)

/* phantom_draft_next_signers writes the end of a message that names the first members of a group who can sign now.
 * It is empty if there are none. */
void phantom_draft_next_signers(const struct phantom_draft *draft, const struct phantom_policy_node *group,
                                char text[PHANTOM_NEXT_SIGNERS_CAP]);

/* ---- text (draft_json.c, draft_show.c) ---- */

void phantom_draft_write(const struct phantom_draft *draft, struct dsdn_text *text);

/* phantom_draft_read includes phantom_draft_check. */
int phantom_draft_read(struct phantom_draft *draft, const void *text, size_t len, struct dsdn_error *error);

/* The same two for a value within other JSON. */
void phantom_draft_to_json(const struct phantom_draft *draft, struct dsdn_text *text);
int phantom_draft_from_json(struct phantom_draft *draft, const json_t *root, struct dsdn_error *error);

/* phantom_draft_pays_back returns the path of an output's address if that derives from `keys`, and otherwise NULL. */
const struct phantom_path *phantom_draft_pays_back(const struct phantom_draft *draft, const struct phantom_keys *keys,
                                                   const struct phantom_address *to);

/* phantom_draft_show describes for a person everything that a signature would authorize.  A key is shown as
 * the signer's own only if it derives from `keys`. */
void phantom_draft_show(const struct phantom_draft *draft, const struct phantom_keys *keys, struct dsdn_text *text);

#endif
