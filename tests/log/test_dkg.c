/* Key ceremonies: published vectors, every changed byte, and complaints that name who lied. */
#include "tests/support/group_keys.h"

#include "log/schnorr/proof.h"

/* ---- published vectors ----------------------------------------------------------------------- */

enum { DEALERS = 8 };

/* A ceremony of a vector file. */
struct published {
    uint16_t threshold, ids[DEALERS];
    size_t cnt, commitment_cnt[DEALERS];
    uint8_t commitments[DEALERS][DEALERS][32], proofs[DEALERS][64], key[32];
    uint8_t sent[DEALERS][DEALERS][32]; /* by dealer, to member */
    uint8_t shares[DEALERS][32], public_shares[DEALERS][32];
    struct dsdn_dkg_secret_dealer dealers[DEALERS];
    uint16_t faulty; /* the dealer at fault, 0: none */
};

static const json_t *by_id(const json_t *object, const char *name, uint16_t id)
{
    char text[8];
    snprintf(text, sizeof text, "%u", id);
    return json_object_get(name ? json_object_get(object, name) : object, text);
}

static void read_dealer(struct published *p, size_t l, const json_t *dealer, const char *commitments)
{
    const json_t *points = json_object_get(dealer, commitments);
    p->ids[l] = (uint16_t)json_integer_value(json_object_get(dealer, "identifier"));
    p->commitment_cnt[l] = json_array_size(points);
    assert_true(p->ids[l] > 0 && p->commitment_cnt[l] <= DEALERS);
    for (size_t k = 0; k < p->commitment_cnt[l]; k++)
        hex_of(json_array_get(points, k), p->commitments[l][k], 32);
    hex_of(json_object_get(dealer, "proof_of_knowledge"), p->proofs[l], 64);
}

/* Each member tells what it was sent; a dealer has a secret and one further coefficient. */
static void read_members(struct published *p, const json_t *inputs)
{
    for (size_t l = 0; l < p->cnt; l++) {
        const json_t *dealer = by_id(inputs, NULL, (uint16_t)(l + 1));
        read_dealer(p, l, dealer, "vss_commitments");
        hex_of(json_object_get(dealer, "signing_key"), p->dealers[l].coefficients[0], 32);
        hex_of(json_object_get(dealer, "coefficient"), p->dealers[l].coefficients[1], 32);
        hex_of(json_object_get(dealer, "signing_share"), p->shares[l], 32);
        hex_of(json_object_get(dealer, "verifying_share"), p->public_shares[l], 32);
        for (size_t from = 0; from < p->cnt; from++)
            if (from != l)
                hex_of(by_id(dealer, "signing_shares", (uint16_t)(from + 1)), p->sent[from][l], 32);
    }
    hex_of(json_object_get(inputs, "verifying_key"), p->key, 32);
}

/* Each dealer tells what it sent. */
static void read_dealers(struct published *p, const json_t *one)
{
    const json_t *dealers = json_object_get(one, "dealers");
    p->faulty = (uint16_t)json_integer_value(json_object_get(one, "faulty_dealer"));
    for (size_t l = 0; l < p->cnt; l++) read_dealer(p, l, json_array_get(dealers, l), "commitment");
    for (size_t l = 0; l < p->cnt; l++) {
        const json_t *dealer = json_array_get(dealers, l),
                     *coefficients = json_object_get(dealer, "coefficients");
        for (size_t k = 0; k < json_array_size(coefficients); k++)
            hex_of(json_array_get(coefficients, k), p->dealers[l].coefficients[k], 32);
        for (size_t i = 0; i < p->cnt; i++)
            hex_of(by_id(dealer, "shares_sent", p->ids[i]), p->sent[l][i], 32);
        if (p->faulty) continue;
        hex_of(by_id(one, "signing_shares", p->ids[l]), p->shares[l], 32);
        hex_of(by_id(one, "verifying_shares", p->ids[l]), p->public_shares[l], 32);
    }
    if (!p->faulty) hex_of(json_object_get(one, "group_public_key"), p->key, 32);
}

/* Whether the dealer's proof is good in the form of the FROST paper, which these files have. */
static bool paper_proof_valid(const struct published *p, size_t l)
{
    crypto_hash_sha512_state hash;
    uint8_t challenge[32];
    proof_begin(&hash, p->ids[l], p->commitments[l][0], p->proofs[l]);
    scalar_of_hash(&hash, challenge);
    return proof_valid(p->proofs[l], challenge, (const uint8_t *const[]){p->commitments[l][0]}, 1);
}

/* Sends what the file says was sent, through sealing and opening.  False: the member complains, rightly. */
static bool send(const struct published *p, size_t l, size_t to, const struct dsdn_sign_key *key,
                 uint8_t opened[32])
{
    struct dsdn_dkg_package package = dsdn_dkg_published(&p->dealers[l]);
    uint8_t sealed[32], complaint[DSDN_DKG_COMPLAINT_LEN], random[32] = {7};
    assert_true(dsdn_dkg_seal(&p->dealers[l], p->ids[to], key->public_key, sealed));
    assert_true(dsdn_dkg_open(&package, p->ids[to], key, sealed, opened));
    for (int i = 0; i < 32; i++) sealed[i] ^= (uint8_t)(opened[i] ^ p->sent[l][to][i]);
    bool good = dsdn_dkg_open(&package, p->ids[to], key, sealed, opened);
    assert_true(dsdn_dkg_complain(&package, p->ids[to], key, random, complaint));
    assert_int_equal(dsdn_dkg_complaint_holds(&package, p->ids[to], key->public_key, sealed, complaint),
                     !good);
    return good;
}

/* Who is at fault; 0 when the ceremony came to the published key. */
static uint16_t play(struct published *p)
{
    struct dsdn_dkg_package packages[DEALERS];
    uint8_t session[32], nonce[32], key[32], public_shares[DEALERS][32];
    random_bytes(session, 32);
    for (size_t l = 0; l < p->cnt; l++) {
        struct dsdn_dkg_secret_dealer *dealer = &p->dealers[l];
        if (p->commitment_cnt[l] != p->threshold) return p->ids[l];
        if (dsdn_keys_valid(p->commitments[l][0], p->threshold) < p->threshold) return p->ids[l];
        if (!paper_proof_valid(p, l)) return p->ids[l];
        dealer->id = p->ids[l];
        dealer->threshold = p->threshold;
        memcpy(dealer->session, session, 32);
        memcpy(dealer->commitments, p->commitments[l], sizeof p->commitments[l]);
        random_scalar(dealer->one_time);
        assert_int_equal(crypto_scalarmult_ed25519_base_noclamp(dealer->one_time_key, dealer->one_time), 0);
        random_scalar(nonce);
        dsdn_dkg_prove(dealer, nonce);
        packages[l] = dsdn_dkg_published(dealer);
        assert_true(dsdn_dkg_package_valid(&packages[l]));
    }
    bool grouped = dsdn_dkg_group(packages, p->cnt, p->ids, p->cnt, key, public_shares[0]);
    assert_true(grouped);
    for (size_t to = 0; to < p->cnt; to++) {
        struct dsdn_frost_secret_share share;
        struct dsdn_sign_key member;
        uint8_t opened[DEALERS][32], seed[32] = {1, (uint8_t)to};
        size_t n = 0;
        dsdn_sign_key_from_seed(&member, seed);
        for (size_t l = 0; l < p->cnt; l++)
            if (l != to && !send(p, l, to, &member, opened[n++])) return p->ids[l];
        assert_true(dsdn_dkg_finish(&p->dealers[to], opened[0], n, key, public_shares[to], &share));
        if (p->faulty) continue;
        assert_memory_equal(share.scalar, p->shares[to], 32);
        assert_memory_equal(public_shares[to], p->public_shares[to], 32);
    }
    if (!p->faulty) assert_memory_equal(key, p->key, 32);
    return 0;
}

/* Encodings alone. */
static void check_samples(const json_t *one)
{
    uint8_t bytes[64];
    hex_of(json_object_get(one, "element1"), bytes, 32);
    hex_of(json_object_get(one, "element2"), bytes + 32, 32);
    assert_int_equal(dsdn_keys_valid(bytes, 2), 2);
    hex_of(json_object_get(one, "scalar1"), bytes, 32);
    assert_true(scalar_valid(bytes));
    hex_of(json_object_get(one, "proof_of_knowledge"), bytes, 64);
    assert_true(dsdn_key_valid(bytes) && scalar_valid(bytes + 32));
}

static bool as_published(const json_t *one)
{
    static struct published p;
    const json_t *inputs = json_object_get(one, "inputs"), *config = json_object_get(one, "config");
    memset(&p, 0, sizeof p);
    if (json_object_get(one, "element1")) return check_samples(one), true;
    if (json_object_get(one, "dealers")) {
        p.cnt = json_array_size(json_object_get(one, "dealers"));
        p.threshold = (uint16_t)json_integer_value(json_object_get(one, "threshold"));
        assert_true(p.cnt <= DEALERS);
        read_dealers(&p, one);
    } else if (by_id(inputs, NULL, 1)) {
        p.cnt = (size_t)json_integer_value(json_object_get(config, "MAX_PARTICIPANTS"));
        p.threshold = (uint16_t)json_integer_value(json_object_get(config, "MIN_PARTICIPANTS"));
        assert_true(p.cnt <= DEALERS && p.threshold == 2);
        read_members(&p, inputs);
    } else { /* test_frost has it */
        assert_true(json_object_get(one, "signers") || json_object_get(inputs, "participant_list"));
        return false;
    }
    assert_int_equal(play(&p), p.faulty);
    return true;
}

static void published_cases(void **state)
{
    (void)state;
    each_vector("frost-", as_published);
}

/* ---- packages -------------------------------------------------------------------------------- */

static struct group g; /* 3 of 4, after round 1 */

static int make_group(void **state)
{
    (void)state;
    group_begin(&g, 3, 4);
    return 0;
}

static void every_bit_of_a_package(void **state)
{
    (void)state;
    struct dsdn_dkg_secret_dealer *d = &g.dealers[1];
    struct dsdn_dkg_package package = g.packages[1];
    const struct {
        uint8_t *bytes;
        unsigned len;
    } parts[] = {{d->session, 32}, {d->commitments[0], 96}, {d->one_time_key, 32}, {d->proof, 64}};
    assert_true(dsdn_dkg_package_valid(&package));
    for (size_t part = 0; part < 4; part++)
        for (unsigned bit = 0; bit < 8 * parts[part].len; bit++) {
            parts[part].bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
            assert_false(dsdn_dkg_package_valid(&package));
            parts[part].bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        }
    package.dealer++; /* somebody else's package */
    assert_false(dsdn_dkg_package_valid(&package));
    package.dealer = 0;
    assert_false(dsdn_dkg_package_valid(&package));
    package.dealer = d->id;
    for (uint16_t threshold = 0; threshold < 3; threshold++) {
        package.threshold = threshold;
        assert_false(dsdn_dkg_package_valid(&package));
    }
    package.threshold = DSDN_FROST_MEMBERS_MAX + 1;
    assert_false(dsdn_dkg_package_valid(&package));
    package.threshold = 3;
    assert_true(dsdn_dkg_package_valid(&package));
}

static void points_that_are_none(void **state)
{
    (void)state;
    for (size_t i = 0; i < BAD_POINTS; i++) {
        uint8_t point[32], commitments[3][32], sealed[32];
        struct dsdn_dkg_package package = g.packages[0];
        bad_point(i, point);
        package.one_time_key = point;
        assert_false(dsdn_dkg_package_valid(&package));
        package = g.packages[0];
        memcpy(commitments, package.commitments, sizeof commitments);
        memcpy(commitments[i % 3], point, 32);
        package.commitments = commitments[0];
        assert_false(dsdn_dkg_package_valid(&package));
        assert_false(dsdn_dkg_seal(&g.dealers[0], g.ids[1], point, sealed));
    }
}

static void the_same_random_bytes(void **state)
{
    (void)state;
    static struct dsdn_dkg_secret_dealer a, b;
    const uint8_t random[32] = {1}, session[32] = {2}, other[32] = {3};
    assert_true(dsdn_dkg_begin(&a, session, 5, 3, random) && dsdn_dkg_begin(&b, session, 5, 3, random));
    assert_memory_equal(&a, &b, sizeof a);
    /* Any other argument changes every secret: the nonce of a proof never meets two challenges. */
    for (int i = 0; i < 3; i++) {
        assert_true(dsdn_dkg_begin(&b, i == 0 ? other : session, i == 1 ? 6 : 5, i == 2 ? 2 : 3, random));
        assert_memory_not_equal(a.coefficients[0], b.coefficients[0], 32);
        assert_memory_not_equal(a.coefficients[1], b.coefficients[1], 32);
        assert_memory_not_equal(a.one_time, b.one_time, 32);
        assert_memory_not_equal(a.proof, b.proof, 32);
    }
    assert_false(dsdn_dkg_begin(&b, session, 0, 3, random));
    assert_false(dsdn_dkg_begin(&b, session, 5, 0, random));
    assert_false(dsdn_dkg_begin(&b, session, 5, DSDN_FROST_MEMBERS_MAX + 1, random));
    assert_true(dsdn_dkg_begin(&b, session, 5, DSDN_FROST_MEMBERS_MAX, random));
    struct dsdn_dkg_package largest = dsdn_dkg_published(&b);
    assert_true(dsdn_dkg_package_valid(&largest));
}

/* A dealer that takes another one's one-time key could read, in the complaint that its nonsense brings, what
 * opens the other one's share.  It has no proof for that key. */
static void another_dealers_key(void **state)
{
    (void)state;
    struct dsdn_dkg_package thief = g.packages[0];
    uint8_t moved[32], complaint[DSDN_DKG_COMPLAINT_LEN], random[32] = {1};
    thief.one_time_key = g.packages[1].one_time_key;
    assert_false(dsdn_dkg_package_valid(&thief));
    assert_false(dsdn_dkg_complain(&thief, g.ids[2], &g.members[2], random, complaint));
    thief.proof = g.packages[1].proof;
    assert_false(dsdn_dkg_package_valid(&thief));
    assert_int_equal(crypto_core_ed25519_add(moved, g.packages[1].one_time_key, dsdn_curve_base), 0);
    thief = g.packages[0];
    thief.one_time_key = moved;
    assert_false(dsdn_dkg_package_valid(&thief));
    thief = g.packages[1]; /* all of it, under the thief's name */
    thief.dealer = g.ids[0];
    assert_false(dsdn_dkg_package_valid(&thief));
}

/* ---- shares and complaints ------------------------------------------------------------------- */

static void every_bit_of_a_share(void **state)
{
    (void)state;
    const struct dsdn_sign_key *member = &g.members[2];
    uint8_t sealed[32], share[32], complaint[DSDN_DKG_COMPLAINT_LEN], random[32] = {3};
    assert_true(dsdn_dkg_seal(&g.dealers[0], g.ids[2], member->public_key, sealed));
    assert_true(dsdn_dkg_complain(&g.packages[0], g.ids[2], member, random, complaint));
    /* Nobody can complain of a good share: the accuser lied. */
    assert_true(dsdn_dkg_open(&g.packages[0], g.ids[2], member, sealed, share));
    assert_false(dsdn_dkg_complaint_holds(&g.packages[0], g.ids[2], member->public_key, sealed, complaint));
    for (unsigned bit = 0; bit < 256; bit++) {
        sealed[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_false(dsdn_dkg_open(&g.packages[0], g.ids[2], member, sealed, share));
        assert_true(sodium_is_zero(share, 32));
        assert_true(
            dsdn_dkg_complaint_holds(&g.packages[0], g.ids[2], member->public_key, sealed, complaint));
        sealed[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    /* What is meant for one member opens for no other, and not as another dealer's. */
    assert_false(dsdn_dkg_open(&g.packages[0], g.ids[2], &g.members[1], sealed, share));
    assert_false(dsdn_dkg_open(&g.packages[0], g.ids[1], member, sealed, share));
    assert_false(dsdn_dkg_open(&g.packages[1], g.ids[2], member, sealed, share));
}

/* A polynomial may be zero at a member.  libsodium calls that a failure, and multiplies all the same. */
static void a_share_of_zero(void **state)
{
    (void)state;
    static struct dsdn_dkg_secret_dealer d;
    uint8_t id[32], sealed[32], share[32];
    d = g.dealers[0];
    scalar_of_id(g.ids[2], id);
    crypto_core_ed25519_scalar_mul(d.coefficients[0], id, d.coefficients[1]);
    crypto_core_ed25519_scalar_negate(d.coefficients[0], d.coefficients[0]);
    assert_int_equal(crypto_scalarmult_ed25519_base_noclamp(d.commitments[0], d.coefficients[0]), 0);
    d.threshold = 2;
    struct dsdn_dkg_package package = dsdn_dkg_published(&d);
    assert_true(dsdn_dkg_seal(&d, g.ids[2], g.members[2].public_key, sealed));
    assert_true(dsdn_dkg_open(&package, g.ids[2], &g.members[2], sealed, share));
    assert_true(sodium_is_zero(share, 32));
}

/* Whatever is changed in a rightful complaint makes it the accuser's fault. */
static void every_bit_of_a_complaint(void **state)
{
    (void)state;
    const struct dsdn_sign_key *member = &g.members[2];
    const uint8_t *key = member->public_key, sealed[32] = {9}, random[32] = {3};
    uint8_t complaint[DSDN_DKG_COMPLAINT_LEN];
    assert_true(dsdn_dkg_complain(&g.packages[0], g.ids[2], member, random, complaint));
    assert_true(dsdn_dkg_complaint_holds(&g.packages[0], g.ids[2], key, sealed, complaint));
    for (unsigned bit = 0; bit < 8 * DSDN_DKG_COMPLAINT_LEN; bit++) {
        complaint[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_false(dsdn_dkg_complaint_holds(&g.packages[0], g.ids[2], key, sealed, complaint));
        complaint[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    assert_false(dsdn_dkg_complaint_holds(&g.packages[1], g.ids[2], key, sealed, complaint));
    assert_false(dsdn_dkg_complaint_holds(&g.packages[0], g.ids[1], key, sealed, complaint));
    assert_false(
        dsdn_dkg_complaint_holds(&g.packages[0], g.ids[2], g.members[1].public_key, sealed, complaint));
}

/* An accuser who adds a point of small order to the shared one would prove it in one of eight tries, and have
 * a good share open to nonsense. */
static void shared_point_with_a_part_of_small_order(void **state)
{
    (void)state;
    const struct dsdn_sign_key *member = &g.members[2];
    uint8_t sealed[32], two[32], complaint[DSDN_DKG_COMPLAINT_LEN];
    bad_point(2, two);
    assert_true(dsdn_dkg_seal(&g.dealers[0], g.ids[2], member->public_key, sealed));
    for (uint8_t i = 0; i < 32; i++) {
        uint8_t random[32] = {i}, moved[32];
        assert_true(dsdn_dkg_complain(&g.packages[0], g.ids[2], member, random, complaint));
        assert_int_equal(crypto_core_ed25519_add(moved, complaint, two), 0);
        memcpy(complaint, moved, 32);
        assert_false(
            dsdn_dkg_complaint_holds(&g.packages[0], g.ids[2], member->public_key, sealed, complaint));
    }
}

/* ---- the end --------------------------------------------------------------------------------- */

static void lists_out_of_order(void **state)
{
    (void)state;
    uint8_t key[32], public_shares[4][32];
    struct dsdn_dkg_package twice[2] = {g.packages[1], g.packages[1]},
                            turned[2] = {g.packages[1], g.packages[0]};
    const uint16_t ids[][2] = {{1, 2}, {2, 1}, {1, 1}, {0, 1}};
    assert_false(dsdn_dkg_group(twice, 2, g.ids, 4, key, public_shares[0]));
    assert_false(dsdn_dkg_group(turned, 2, g.ids, 4, key, public_shares[0]));
    for (int i = 0; i < 4; i++)
        assert_int_equal(dsdn_dkg_group(g.packages, 4, ids[i], 2, key, public_shares[0]), i == 0);
}

static void a_share_too_few(void **state)
{
    (void)state;
    static struct group other;
    struct dsdn_frost_secret_share share;
    uint8_t opened[3][32] = {{0}}, key[32], public_shares[4][32];
    group_make(&other, 2, 3);
    assert_false(dsdn_dkg_finish(&other.dealers[0], opened[0], 1, other.key, other.public_shares[0], &share));
    assert_true(sodium_is_zero(share.scalar, 32));
    /* Packages of two ceremonies make no key, nor do none. */
    struct dsdn_dkg_package mixed[2] = {g.packages[0], other.packages[1]};
    assert_false(dsdn_dkg_group(mixed, 2, g.ids, 4, key, public_shares[0]));
    mixed[1].session = g.session;
    assert_false(dsdn_dkg_group(mixed, 2, g.ids, 4, key, public_shares[0]));
    assert_false(dsdn_dkg_group(mixed, 0, g.ids, 4, key, public_shares[0]));
}

/* The bytes of the example in docs/formats/frost.md: a change of them is a change of the format. */
static void as_in_the_manual(void **state)
{
    (void)state;
    static struct dsdn_dkg_secret_dealer dealer;
    const uint8_t session[32] = {1}, seed[32] = {2}, random[32] = {3};
    uint8_t parts[9 * 32];
    struct dsdn_sign_key member;
    char page[16384], digits[65];
    FILE *file = fopen(DSDN_SOURCE_DIR "/docs/formats/frost.md", "rb");
    assert_non_null(file);
    page[fread(page, 1, sizeof page - 1, file)] = 0;
    assert_int_equal(fclose(file), 0);
    dsdn_sign_key_from_seed(&member, seed);
    assert_true(dsdn_dkg_begin(&dealer, session, 1, 2, random));
    struct dsdn_dkg_package package = dsdn_dkg_published(&dealer);
    memcpy(parts, package.commitments, 64);
    memcpy(parts + 64, package.one_time_key, 32);
    memcpy(parts + 96, package.proof, 64);
    assert_true(dsdn_dkg_seal(&dealer, 258, member.public_key, parts + 160));
    assert_true(dsdn_dkg_complain(&package, 258, &member, random, parts + 192));
    for (size_t i = 0; i < 9; i++) {
        dsdn_hex_encode(parts + 32 * i, 32, digits);
        if (!strstr(page, digits)) fail_msg("the page lacks part %zu: %s", i, digits);
    }
}

/* The dealer proves the package anew, so only the check of the changed field can refuse it. */
static void test_bad_fields_under_a_good_proof(void **state)
{
    static struct dsdn_dkg_secret_dealer d;
    uint8_t order_two[32], nonce[32];
    uint8_t *const points[] = {d.commitments[0], d.commitments[2], d.one_time_key, NULL};
    (void)state;
    bad_point(2, order_two);
    for (size_t i = 0; i < 4 * 16; i++) { /* about every other challenge cancels the added point */
        uint8_t *point = points[i % 4];
        d = g.dealers[0];
        if (point)
            assert_int_equal(crypto_core_ed25519_add(point, point, order_two), 0);
        else
            d.id = 0;
        random_scalar(nonce);
        dsdn_dkg_prove(&d, nonce);
        struct dsdn_dkg_package package = dsdn_dkg_published(&d);
        assert_false(dsdn_dkg_package_valid(&package));
    }
}

/* The complaint of member 2 against dealer 0 as log/dkg.h defines it, with `added` in its shared point. */
static void make_complaint(const uint8_t added[32], uint8_t complaint[DSDN_DKG_COMPLAINT_LEN])
{
    const uint8_t *one_time_key = g.packages[0].one_time_key;
    uint8_t own[64], nonce[32], ids[4], points[64];
    crypto_hash_sha512_state hash;
    scalar_of_key(&g.members[2], own);
    random_scalar(nonce);
    assert_int_equal(crypto_scalarmult_ed25519_noclamp(complaint, own, one_time_key), 0);
    assert_int_equal(crypto_core_ed25519_add(complaint, complaint, added), 0);
    assert_int_equal(crypto_scalarmult_ed25519_base_noclamp(points, nonce), 0);
    assert_int_equal(crypto_scalarmult_ed25519_noclamp(points + 32, nonce, one_time_key), 0);
    dsdn_store16(ids, g.ids[0]);
    dsdn_store16(ids + 2, g.ids[2]);
    hash_tag(&hash, "dsdn/dkg/complaint/1");
    crypto_hash_sha512_update(&hash, g.session, 32);
    crypto_hash_sha512_update(&hash, ids, 4);
    crypto_hash_sha512_update(&hash, one_time_key, 32);
    crypto_hash_sha512_update(&hash, g.members[2].public_key, 32);
    crypto_hash_sha512_update(&hash, complaint, 32);
    crypto_hash_sha512_update(&hash, points, 64);
    scalar_of_hash(&hash, complaint + 32);
    crypto_core_ed25519_scalar_mul(complaint + 64, complaint + 32, own);
    crypto_core_ed25519_scalar_add(complaint + 64, complaint + 64, nonce);
}

static void test_a_mixed_order_shared_point_under_a_good_proof(void **state)
{
    const uint8_t *key = g.members[2].public_key, sealed[32] = {9};
    uint8_t order_two[32], complaint[DSDN_DKG_COMPLAINT_LEN];
    (void)state;
    bad_point(2, order_two);
    for (int i = 0; i < 16; i++) {
        make_complaint(i ? order_two : dsdn_curve_identity, complaint);
        assert_int_equal(dsdn_dkg_complaint_holds(&g.packages[0], g.ids[2], key, sealed, complaint), !i);
    }
}

static void test_shares_that_are_refused(void **state)
{
    uint8_t sealed[32], share[32], unreduced[32];
    (void)state;
    assert_false(dsdn_dkg_seal(&g.dealers[0], 0, g.members[2].public_key, sealed)); /* the dealer's secret */
    assert_true(dsdn_dkg_seal(&g.dealers[0], g.ids[2], g.members[2].public_key, sealed));
    assert_true(dsdn_dkg_open(&g.packages[0], g.ids[2], &g.members[2], sealed, share));
    crypto_core_ed25519_scalar_negate(unreduced, (const uint8_t[32]){1});
    sodium_increment(unreduced, 32);
    sodium_add(unreduced, share, 32); /* share + L */
    for (int i = 0; i < 32; i++) sealed[i] ^= (uint8_t)(share[i] ^ unreduced[i]);
    assert_false(dsdn_dkg_open(&g.packages[0], g.ids[2], &g.members[2], sealed, share));
}

static void test_packages_that_make_no_group(void **state)
{
    struct dsdn_dkg_package pair[2] = {g.packages[0], g.packages[1]};
    uint8_t key[32], share[32], cancelling[96], session[32] = {1};
    (void)state;
    assert_true(dsdn_dkg_group(pair, 2, g.ids, 1, key, share));
    pair[1].session = session;
    assert_false(dsdn_dkg_group(pair, 2, g.ids, 1, key, share));
    pair[1] = g.packages[1];
    pair[1].threshold = 2;
    assert_false(dsdn_dkg_group(pair, 2, g.ids, 1, key, share));
    pair[1] = g.packages[1];
    pair[1].commitments = memcpy(cancelling, pair[0].commitments, sizeof cancelling);
    cancelling[31] ^= 0x80;
    assert_false(dsdn_dkg_group(pair, 2, g.ids, 0, key, share));
    memcpy(cancelling, (const uint8_t[32]){2}, 32); /* not a point */
    assert_false(dsdn_dkg_group(pair, 2, g.ids, 0, key, share));
    pair[1] = g.packages[1];
    pair[0].threshold = 2;
    assert_false(dsdn_dkg_group(pair, 2, g.ids, 1, key, share));
}

static void test_a_package_with_invalid_points_opens_no_share(void **state)
{
    static const uint8_t no_points[96] = {2};
    uint8_t sealed[32], share[32];
    (void)state;
    assert_true(dsdn_dkg_seal(&g.dealers[0], g.ids[2], g.members[2].public_key, sealed));
    for (int i = 0; i < 2; i++) {
        struct dsdn_dkg_package package = g.packages[0];
        *(i ? &package.commitments : &package.one_time_key) = no_points;
        assert_false(dsdn_dkg_open(&package, g.ids[2], &g.members[2], sealed, memset(share, 1, 32)));
        assert_true(sodium_is_zero(share, 32));
    }
}

static void test_a_group_has_a_limited_number_of_dealers(void **state)
{
    static struct dsdn_dkg_package packages[DSDN_FROST_MEMBERS_MAX + 1];
    uint8_t key[32];
    (void)state;
    for (uint16_t i = 0; i <= DSDN_FROST_MEMBERS_MAX; i++)
        packages[i] = (struct dsdn_dkg_package){.session = g.session,
                                                .dealer = (uint16_t)(i + 1),
                                                .threshold = 1,
                                                .commitments = dsdn_curve_base};
    assert_true(dsdn_dkg_group(packages, DSDN_FROST_MEMBERS_MAX, NULL, 0, key, NULL));
    assert_false(dsdn_dkg_group(packages, DSDN_FROST_MEMBERS_MAX + 1, NULL, 0, key, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(published_cases),
        cmocka_unit_test(every_bit_of_a_package),
        cmocka_unit_test(points_that_are_none),
        cmocka_unit_test(the_same_random_bytes),
        cmocka_unit_test(another_dealers_key),
        cmocka_unit_test(every_bit_of_a_share),
        cmocka_unit_test(a_share_of_zero),
        cmocka_unit_test(every_bit_of_a_complaint),
        cmocka_unit_test(shared_point_with_a_part_of_small_order),
        cmocka_unit_test(lists_out_of_order),
        cmocka_unit_test(a_share_too_few),
        cmocka_unit_test(as_in_the_manual),
        cmocka_unit_test(test_bad_fields_under_a_good_proof),
        cmocka_unit_test(test_a_mixed_order_shared_point_under_a_good_proof),
        cmocka_unit_test(test_shares_that_are_refused),
        cmocka_unit_test(test_packages_that_make_no_group),
        cmocka_unit_test(test_a_package_with_invalid_points_opens_no_share),
        cmocka_unit_test(test_a_group_has_a_limited_number_of_dealers),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, make_group, NULL);
}
