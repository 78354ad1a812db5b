/* Threshold signatures: published vectors, groups of several sizes, and who is named when something is wrong.
 */
#include "tests/support/group_keys.h"

#include "log/curve.h"

static const char message[] = "a batch of the log";

/* ---- published vectors ----------------------------------------------------------------------- */

/* The first of two names that is there: files of different origin differ in them. */
static const json_t *either(const json_t *object, const char *a, const char *b)
{
    const json_t *value = json_object_get(object, a);
    return value ? value : json_object_get(object, b);
}

/* The element of a list that has this identifier. */
static const json_t *of_signer(const json_t *list, json_int_t id)
{
    const json_t *one;
    size_t i;
    json_array_foreach(list, i,
                       one) if (json_integer_value(json_object_get(one, "identifier")) == id) return one;
    fail_msg("no entry for %d", (int)id);
    return NULL;
}

static void check_field(const json_t *object, const char *a, const char *b, const uint8_t *got)
{
    uint8_t want[32];
    const json_t *text = either(object, a, b);
    if (!text) return; /* not every file has every step */
    hex_of(text, want, 32);
    if (!dsdn_equal32(want, got)) fail_msg("%s differs", a);
}

/* Nonces, commitments, binding factors, partial signatures and the signature, byte for byte. */
static bool signed_as_published(const json_t *one)
{
    const json_t *inputs = either(one, "inputs", ""), *top = inputs ? inputs : one;
    const json_t *ids = either(top, "participant_list", "signers"), *said = either(top, "message", "");
    if (!ids || !said) return false;
    const json_t *round1 = inputs ? json_object_get(json_object_get(one, "round_one_outputs"), "outputs")
                                  : json_object_get(one, "round1");
    const json_t *round2 =
        inputs ? json_object_get(json_object_get(one, "round_two_outputs"), "outputs") : round1;
    size_t cnt = json_array_size(ids), len = hex_len(said);
    struct dsdn_frost_secret_share shares[16];
    struct dsdn_frost_secret_nonces nonces[16];
    struct dsdn_frost_commitment signers[16];
    struct dsdn_frost_session session;
    uint8_t text[1024], key[32], public_shares[16][32], partials[16][32], signature[64], want[64];
    uint16_t culprit;
    assert_true(cnt > 0 && cnt <= 16 && len <= sizeof text);
    hex_of(said, text, len);
    hex_of(json_object_get(top, "group_public_key") ? json_object_get(top, "group_public_key")
                                                    : json_object_get(top, "verifying_key_key"),
           key, 32);
    for (size_t i = 0; i < cnt; i++) {
        json_int_t id = json_integer_value(json_array_get(ids, i));
        const json_t *made = of_signer(round1, id);
        char name[16];
        uint8_t random[64];
        snprintf(name, sizeof name, "%d", (int)id);
        shares[i].id = (uint16_t)id;
        memcpy(shares[i].group_key, key, 32);
        hex_of(inputs ? json_object_get(of_signer(json_object_get(top, "participant_shares"), id),
                                        "participant_share")
                      : json_object_get(json_object_get(one, "shares"), name),
               shares[i].scalar, 32);
        assert_int_equal(crypto_scalarmult_ed25519_base_noclamp(public_shares[i], shares[i].scalar), 0);
        hex_of(json_object_get(made, "hiding_nonce_randomness"), random, 32);
        hex_of(json_object_get(made, "binding_nonce_randomness"), random + 32, 32);
        dsdn_frost_commit(&shares[i], random, &nonces[i]);
        signers[i] = nonces[i].commitment;
        check_field(made, "hiding_nonce", "", nonces[i].hiding);
        check_field(made, "binding_nonce", "", nonces[i].binding);
        check_field(made, "hiding_nonce_commitment", "D", signers[i].hiding);
        check_field(made, "binding_nonce_commitment", "E", signers[i].binding);
    }
    assert_true(dsdn_frost_begin(&session, key, text, len, signers, cnt, &culprit));
    for (size_t i = 0; i < cnt; i++) {
        check_field(of_signer(round1, signers[i].id), "binding_factor", "", session.factors[i]);
        assert_true(dsdn_frost_sign(&session, &shares[i], &nonces[i], partials[i]));
        check_field(of_signer(round2, signers[i].id), "sig_share", "", partials[i]);
        assert_true(dsdn_frost_partial_valid(&session, signers[i].id, public_shares[i], partials[i]));
    }
    assert_true(dsdn_frost_aggregate(&session, public_shares[0], partials[0], signature, &culprit));
    hex_of(inputs ? json_object_get(json_object_get(one, "final_output"), "sig")
                  : json_object_get(one, "sig"),
           want, 64);
    assert_memory_equal(signature, want, 64);
    assert_int_equal(crypto_sign_verify_detached(signature, text, len, key), 0);
    return true;
}

static void published_cases(void **state)
{
    (void)state;
    each_vector("frost-", signed_as_published);
}

/* ---- groups ---------------------------------------------------------------------------------- */

/* One signing by cnt members from `first` on. */
struct signing {
    struct dsdn_frost_secret_nonces nonces[GROUP_MAX];
    struct dsdn_frost_commitment signers[GROUP_MAX];
    struct dsdn_frost_session session;
    uint8_t public_shares[GROUP_MAX][32], partials[GROUP_MAX][32], signature[64];
    size_t members[GROUP_MAX], cnt;
};

/* Round 1 by some `cnt` members. */
static void commit(const struct group *g, size_t cnt, struct signing *s)
{
    uint8_t random[64];
    s->cnt = 0;
    for (size_t i = 0; i < g->cnt; i++) {
        if (random_below((uint32_t)(g->cnt - i)) >= cnt - s->cnt) continue;
        random_bytes(random, sizeof random);
        dsdn_frost_commit(&g->shares[i], random, &s->nonces[s->cnt]);
        s->signers[s->cnt] = s->nonces[s->cnt].commitment;
        memcpy(s->public_shares[s->cnt], g->public_shares[i], 32);
        s->members[s->cnt++] = i;
    }
    assert_int_equal(s->cnt, cnt);
}

static void sign(const struct group *g, size_t cnt, struct signing *s)
{
    commit(g, cnt, s);
    assert_true(dsdn_frost_begin(&s->session, g->key, message, sizeof message, s->signers, cnt, NULL));
    for (size_t i = 0; i < cnt; i++)
        assert_true(dsdn_frost_sign(&s->session, &g->shares[s->members[i]], &s->nonces[i], s->partials[i]));
}

static bool aggregate(struct signing *s, uint16_t *culprit)
{
    return dsdn_frost_aggregate(&s->session, s->public_shares[0], s->partials[0], s->signature, culprit);
}

/* Any t members or more sign as one key; t - 1 do not, and none of them is to blame. */
static void check_group(uint16_t threshold, size_t cnt)
{
    static struct group g;
    static struct signing s;
    uint16_t culprit;
    group_make(&g, threshold, cnt);
    for (size_t n = threshold; n <= cnt; n++) {
        sign(&g, n, &s);
        assert_true(aggregate(&s, &culprit));
        assert_int_equal(
            crypto_sign_verify_detached(s.signature, (const uint8_t *)message, sizeof message, g.key), 0);
        assert_true(dsdn_verify_message(NULL, g.key, message, sizeof message, s.signature));
        assert_false(dsdn_verify_message(NULL, g.key, message, sizeof message - 1, s.signature));
    }
    if (threshold == 1) return;
    sign(&g, threshold - 1u, &s);
    for (size_t i = 0; i < s.cnt; i++)
        assert_true(dsdn_frost_partial_valid(&s.session, s.signers[i].id, s.public_shares[i], s.partials[i]));
    assert_false(aggregate(&s, &culprit));
    assert_int_equal(culprit, 0);
}

/* DSDN_GROUP=50 adds a group of so many, of whom floor(2n/3) + 1 sign: a few seconds. */
static void groups(void **state)
{
    (void)state;
    static const struct {
        uint16_t threshold;
        size_t cnt;
    } sizes[] = {{1, 1}, {1, 3}, {2, 2}, {2, 3}, {3, 4}, {4, 4}, {5, 7}};
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) check_group(sizes[i].threshold, sizes[i].cnt);
    const char *text = getenv("DSDN_GROUP");
    size_t cnt = text ? strtoul(text, NULL, 10) : 0;
    assert_true(cnt <= GROUP_MAX);
    if (cnt) check_group((uint16_t)(2 * cnt / 3 + 1), cnt);
}

/* ---- what is wrong, and whose fault it is ---------------------------------------------------- */

static struct group four;
static struct signing signing;

static int make_four(void **state)
{
    (void)state;
    group_make(&four, 3, 4);
    return 0;
}

static void every_bit_of_a_partial_signature(void **state)
{
    (void)state;
    uint16_t culprit;
    sign(&four, 3, &signing);
    for (unsigned bit = 0; bit < 3 * 256; bit++) {
        uint8_t *byte = &signing.partials[bit / 256][bit / 8 % 32];
        *byte ^= (uint8_t)(1u << bit % 8);
        assert_false(aggregate(&signing, &culprit));
        assert_int_equal(culprit, signing.signers[bit / 256].id);
        *byte ^= (uint8_t)(1u << bit % 8);
    }
    assert_true(aggregate(&signing, &culprit));
}

/* A partial signature plus L adds up to the same signature, so only its form tells it from the right one. */
static void second_form_of_a_partial_signature(void **state)
{
    (void)state;
    static const uint8_t order[32] = {0xed, 0xd3, 0xf5, 0x5c, 0x1a, 0x63, 0x12, 0x58,       0xd6,
                                      0x9c, 0xf7, 0xa2, 0xde, 0xf9, 0xde, 0x14, [31] = 0x10};
    uint16_t culprit;
    sign(&four, 3, &signing);
    sodium_add(signing.partials[1], order, 32);
    assert_false(aggregate(&signing, &culprit));
    assert_int_equal(culprit, signing.signers[1].id);
}

/* A changed commitment is no point, or its owner does not sign with it. */
static void every_bit_of_a_commitment(void **state)
{
    (void)state;
    unsigned points = 0;
    for (unsigned bit = 0; bit < 512; bit += 3) {
        uint8_t partial[32];
        uint16_t culprit;
        commit(&four, 3, &signing);
        uint8_t *half = bit < 256 ? signing.signers[1].hiding : signing.signers[1].binding;
        half[bit / 8 % 32] ^= (uint8_t)(1u << bit % 8);
        if (dsdn_frost_begin(&signing.session, four.key, message, sizeof message, signing.signers, 3,
                             &culprit)) {
            points++;
            assert_false(dsdn_frost_sign(&signing.session, &four.shares[signing.members[1]],
                                         &signing.nonces[1], partial));
            assert_true(dsdn_frost_sign(&signing.session, &four.shares[signing.members[0]],
                                        &signing.nonces[0], partial));
        } else {
            assert_int_equal(culprit, signing.signers[1].id);
        }
    }
    assert_true(points > 0 && points < 171);
}

static void points_that_are_none(void **state)
{
    (void)state;
    struct dsdn_frost_session *s = &signing.session;
    for (size_t i = 0; i < BAD_POINTS; i++) {
        uint8_t point[32];
        uint16_t culprit;
        bad_point(i, point);
        commit(&four, 3, &signing);
        assert_false(dsdn_frost_begin(s, point, message, sizeof message, signing.signers, 3, &culprit));
        assert_int_equal(culprit, 0);
        memcpy(i % 2 ? signing.signers[2].hiding : signing.signers[2].binding, point, 32);
        assert_false(dsdn_frost_begin(s, four.key, message, sizeof message, signing.signers, 3, &culprit));
        assert_int_equal(culprit, signing.signers[2].id);
    }
}

static void lists_that_are_none(void **state)
{
    (void)state;
    static struct dsdn_frost_commitment many[DSDN_FROST_MEMBERS_MAX + 1];
    struct dsdn_frost_session *s = &signing.session;
    commit(&four, 3, &signing);
    for (size_t i = 0; i <= DSDN_FROST_MEMBERS_MAX; i++) {
        many[i] = signing.signers[0];
        many[i].id = (uint16_t)(i + 1);
    }
    assert_true(dsdn_frost_begin(s, four.key, message, 0, many, DSDN_FROST_MEMBERS_MAX, NULL));
    assert_false(dsdn_frost_begin(s, four.key, message, 0, many, DSDN_FROST_MEMBERS_MAX + 1, NULL));
    assert_false(dsdn_frost_begin(s, four.key, message, 0, many, 0, NULL));
    many[1].id = many[0].id;
    assert_false(dsdn_frost_begin(s, four.key, message, 0, many, 2, NULL));
    many[0].id = 9;
    assert_false(dsdn_frost_begin(s, four.key, message, 0, many, 2, NULL));
    many[0].id = 0;
    assert_false(dsdn_frost_begin(s, four.key, message, 0, many, 2, NULL));
}

/* Nonces serve once, whatever comes of it. */
static void nonces_serve_once(void **state)
{
    (void)state;
    static struct group other;
    struct dsdn_frost_secret_share *share;
    uint8_t partial[32];
    sign(&four, 3, &signing);
    share = &four.shares[signing.members[0]];
    assert_true(sodium_is_zero((const uint8_t *)&signing.nonces[0], sizeof signing.nonces[0]));
    assert_false(dsdn_frost_sign(&signing.session, share, &signing.nonces[0], partial));
    assert_true(sodium_is_zero(partial, 32));

    group_make(&other, 2, 2);
    commit(&four, 3, &signing);
    assert_true(dsdn_frost_begin(&signing.session, other.key, message, 1, signing.signers, 3, NULL));
    assert_false(
        dsdn_frost_sign(&signing.session, &four.shares[signing.members[0]], &signing.nonces[0], partial));
    assert_true(sodium_is_zero((const uint8_t *)&signing.nonces[0], sizeof signing.nonces[0]));

    commit(&four, 3, &signing); /* a session without the signer */
    assert_true(dsdn_frost_begin(&signing.session, four.key, message, 1, signing.signers + 1, 2, NULL));
    assert_false(
        dsdn_frost_sign(&signing.session, &four.shares[signing.members[0]], &signing.nonces[0], partial));
    assert_false(
        dsdn_frost_partial_valid(&signing.session, signing.signers[0].id, signing.public_shares[0], partial));
}

/* Signers who talk at cross purposes: another message, or a list that one of them does not have. */
static void another_session(void **state)
{
    (void)state;
    struct dsdn_frost_session other;
    uint16_t culprit;
    commit(&four, 4, &signing);
    assert_true(dsdn_frost_begin(&signing.session, four.key, message, 5, signing.signers, 4, NULL));
    assert_true(dsdn_frost_begin(&other, four.key, message, 6, signing.signers, 4, NULL));
    for (size_t i = 0; i < 4; i++)
        assert_true(dsdn_frost_sign(i == 2 ? &other : &signing.session, &four.shares[signing.members[i]],
                                    &signing.nonces[i], signing.partials[i]));
    assert_false(aggregate(&signing, &culprit));
    assert_int_equal(culprit, signing.signers[2].id);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(published_cases),
        cmocka_unit_test(groups),
        cmocka_unit_test(every_bit_of_a_partial_signature),
        cmocka_unit_test(second_form_of_a_partial_signature),
        cmocka_unit_test(every_bit_of_a_commitment),
        cmocka_unit_test(points_that_are_none),
        cmocka_unit_test(lists_that_are_none),
        cmocka_unit_test(nonces_serve_once),
        cmocka_unit_test(another_session),
    };
    if (dsdn_sign_self_test(NULL)) return 1;
    return cmocka_run_group_tests(tests, make_four, NULL);
}
