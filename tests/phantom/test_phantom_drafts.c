/* Drafts on the real ledger: policies, the rounds of MuSig2 and their nonces, roles, and damaged files. */
#include "tests/phantom/wallet_world.h"

#include "products/phantom/wallet/bech32m.h"

#include <dirent.h>
#include <errno.h>
#include <sys/wait.h>
#include <unistd.h>

static int parse(struct phantom_policy *policy, const char *format, ...)
{
    char text[8192];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    return phantom_policy_parse(policy, text, strlen(text), &error);
}

/* A draft that pays 1 PC from a new coin with this policy. */
static struct phantom_draft shared_payment(const struct phantom_policy *policy, struct phantom_address to)
{
    struct phantom_address address = {.kind = policy->kind};
    memcpy(address.lock, policy->lock, 32);
    struct phantom_coin coin = give(address, 5 * PC);
    struct phantom_draft draft = payment(to, PC);
    draft.policy = *policy;
    OK(phantom_draft_fund(&draft, &(struct phantom_funding){&coin, 1, rates, address, false, false}, &error));
    return draft;
}

static struct phantom_draft pair_payment(void)
{
    struct phantom_policy policy;
    OK(parse(&policy, "musig(%s,%s)", alice.key, bob.key));
    return shared_payment(&policy, address_of(&carol, PHANTOM_CHAIN_RECEIVE));
}

static void assert_signs_next(struct phantom_draft *draft, const char *round, bool alice_does, bool bob_does)
{
    FAILS(finish(draft), DSDN_E_INCOMPLETE, round);
    assert_int_equal(strstr(error.message, alice.key) != NULL, alice_does);
    assert_int_equal(strstr(error.message, bob.key) != NULL, bob_does);
}

static void test_two_signers_need_three_steps(void **state)
{
    (void)state;
    struct phantom_draft draft = pair_payment();
    FAILS(try_sign(&carol, &draft, PHANTOM_ALL_ROLES, &dsdn_io_system), DSDN_E_USAGE, "no key of this signer");
    assert_signs_next(&draft, "round 1", true, true);
    sign(&alice, &draft);
    sign(&alice, &draft); /* she has to wait, and loses nothing */
    assert_signs_next(&draft, "round 1", false, true);
    sign(&bob, &draft);
    assert_signs_next(&draft, "round 2", true, false);
    sign(&alice, &draft);
    assert_int_equal(submit(&draft), DSDN_OUTCOME_OK);
    assert_int_equal(phantom_draft_fee(&draft), 10 * payload_len);
}

static void test_a_predicate_names_the_group_that_has_begun(void **state)
{
    (void)state;
    struct phantom_policy policy;
    char others[5][PHANTOM_KEY_TEXT_CAP];
    for (uint32_t i = 0; i < 5; i++) {
        uint8_t point[33];
        assert_true(phantom_keys_point(&carol.keys, &(struct phantom_path){.chain = PHANTOM_CHAIN_SHARED, .index = i}, point));
        phantom_policy_key_format(point + 1, others[i]);
    }
    OK(parse(&policy, "thresh(1,musig(%s,%s,%s,%s,%s),musig(%s,%s))", others[0], others[1], others[2], others[3], others[4], alice.key, bob.key));
    struct phantom_draft draft = shared_payment(&policy, address_of(&carol, PHANTOM_CHAIN_RECEIVE));
    assert_signs_next(&draft, " and 2 more", false, false);
    sign(&alice, &draft);
    assert_signs_next(&draft, "round 1", false, true);
}

static void test_three_signers_work_in_parallel(void **state)
{
    (void)state;
    struct phantom_policy policy, reordered;
    const struct person *people[] = {&alice, &bob, &carol};
    OK(parse(&policy, "musig(%s,%s,%s)", alice.key, bob.key, carol.key));
    OK(parse(&reordered, "\xef\xbb\xbfmusig(%s,\r\n  %s, %s)\r\n", carol.key, alice.key, bob.key));
    assert_memory_equal(policy.lock, reordered.lock, 32);
    struct phantom_draft draft = shared_payment(&policy, address_of(&carol, PHANTOM_CHAIN_RECEIVE));
    for (int round = 0; round < 2; round++) {
        struct phantom_draft start = draft;
        for (size_t i = 0; i < 3; i++) {
            struct phantom_draft copy = start;
            sign(people[i], &copy);
            OK(phantom_draft_combine(&draft, &copy, &error));
        }
    }
    struct phantom_draft forged = draft, other = pair_payment();
    forged.members[1].partial[31] ^= 1;
    char culprit[PHANTOM_KEY_TEXT_CAP];
    phantom_policy_key_format(policy.members[1] + 1, culprit);
    FAILS(phantom_draft_check(&forged, &error), DSDN_E_SIGNATURE, culprit);
    FAILS(phantom_draft_combine(&other, &draft, &error), DSDN_E_USAGE, "different transactions");
    assert_int_equal(submit(&draft), DSDN_OUTCOME_OK);
}

/* Bob answers one nonce of Alice twice.  Signing both answers would give him her key. */
static void two_answers(struct phantom_draft *first, struct phantom_draft *second)
{
    *first = pair_payment();
    sign(&alice, first);
    *second = *first;
    sign(&bob, first);
    sign(&bob, second);
    FAILS(phantom_draft_combine(&(struct phantom_draft[]){*first}[0], second, &error), DSDN_E_USAGE, "different MuSig2 nonces");
}

static bool nonce_file(char path[512])
{
    snprintf(path, 512, "%s/nonces", alice.dir);
    DIR *folder = opendir(path);
    struct dirent *entry;
    while ((entry = readdir(folder)) && entry->d_name[0] == '.') continue;
    if (entry) snprintf(path, 512, "%s/nonces/%s", alice.dir, entry->d_name);
    closedir(folder);
    return entry != NULL;
}

#define NONCE_IS_GONE(draft) FAILS(try_sign(&alice, draft, 1, &dsdn_io_system), DSDN_E_NOT_FOUND, "already used, or was lost in a restart or logout")

static void test_a_restored_backup_does_not_bring_a_nonce_back(void **state)
{
    (void)state;
    struct phantom_draft first, second;
    char path[512], unused[512];
    uint8_t *backup;
    size_t len;
    two_answers(&first, &second);
    assert_true(nonce_file(path));
    OK(dsdn_io_read_file(&dsdn_io_system, path, 100, &backup, &len, &error));
    sign(&alice, &first);
    assert_false(nonce_file(unused));
    NONCE_IS_GONE(&second);
    OK(dsdn_io_write_file(&dsdn_io_system, path, backup, len, &error));
    NONCE_IS_GONE(&second);
    free(backup);
    unlink(path);

    memset(second.members, 0, sizeof second.members); /* what `draft reset` does */
    sign(&alice, &second);
    sign(&bob, &second);
    sign(&alice, &second);
    assert_int_equal(submit(&second), DSDN_OUTCOME_OK);
}

static void test_only_one_of_several_processes_gets_a_nonce(void **state)
{
    (void)state;
    struct phantom_draft first, second;
    int start[2], status, signed_cnt = 0;
    two_answers(&first, &second);
    assert_int_equal(pipe(start), 0);
    for (int i = 0; i < 6; i++) {
        if (fork()) continue;
        close(start[1]);
        char none;
        _exit(read(start[0], &none, 1) == 0 && try_sign(&alice, i % 2 ? &first : &second, 1, &dsdn_io_system) == 0);
    }
    close(start[0]);
    close(start[1]);
    while (wait(&status) > 0) signed_cnt += WEXITSTATUS(status);
    assert_int_equal(signed_cnt, 1);
}

static int failing_fsync(void *self, int fd)
{
    (void)self, (void)fd;
    return errno = EIO, -1;
}

static int failing_on_path(void *self, const char *path)
{
    (void)self, (void)path;
    return errno = EIO, -1;
}

static ssize_t crashing_pwrite(void *self, int fd, const void *bytes, size_t len, uint64_t offset)
{
    (void)self, (void)fd, (void)bytes, (void)len, (void)offset;
    _exit(42);
}

static void test_nothing_is_signed_until_the_nonce_is_erased_and_synced(void **state)
{
    (void)state;
    struct dsdn_io disks[4] = {dsdn_io_system, dsdn_io_system, dsdn_io_system, dsdn_io_system};
    disks[0].fsync = failing_fsync;
    disks[1].unlink = failing_on_path;
    disks[2].sync_dir = failing_on_path;
    disks[3].pwrite = crashing_pwrite;
    for (size_t i = 0; i < 4; i++) {
        struct phantom_draft first, second;
        two_answers(&first, &second);
        if (i < 3) {
            FAILS(try_sign(&alice, &first, 1, &disks[i]), DSDN_E_IO, "");
            assert_int_equal(first.members[0].has_partial + first.members[1].has_partial, 1);
        } else {
            int status;
            if (!fork()) _exit(try_sign(&alice, &first, 1, &disks[i]));
            assert_true(wait(&status) > 0 && WEXITSTATUS(status) == 42);
        }
        NONCE_IS_GONE(&second);
    }
}

static void test_a_nonce_serves_only_its_own_draft(void **state)
{
    (void)state;
    struct phantom_draft draft = pair_payment(), other = pair_payment();
    sign(&alice, &draft);
    memcpy(other.members, draft.members, sizeof draft.members);
    sign(&bob, &other);
    NONCE_IS_GONE(&other);
    sign(&bob, &draft);
    sign(&alice, &draft);
    assert_int_equal(submit(&draft), DSDN_OUTCOME_OK);
}

static void test_each_branch_of_a_predicate_can_be_spent(void **state)
{
    (void)state;
    struct phantom_policy policy;
    struct phantom_address to = address_of(&carol, PHANTOM_CHAIN_RECEIVE);
    uint8_t preimage[32] = {9}, hash[32];
    char hex[65], address[PHANTOM_ADDRESS_CAP];
    phantom_blake3(preimage, 32, hash);
    dsdn_hex_encode(hash, 32, hex);
    phantom_address_format(&to, address);
    OK(parse(&policy, "thresh(1, musig(%s,%s), thresh(2,%s,after(50)), thresh(3,%s,preimage(%s),next(%s,0.5)))", alice.key,
             bob.key, alice.key, carol.key, hex, address));

    struct phantom_draft draft = shared_payment(&policy, address_of(&bob, PHANTOM_CHAIN_RECEIVE));
    sign(&carol, &draft);
    OK(phantom_draft_add_preimage(&draft, preimage, &error));
    FAILS(finish(&draft), DSDN_E_INCOMPLETE, "not satisfied"); /* it pays the wrong address */
    sign(&bob, &draft);
    sign(&alice, &draft);
    FAILS(finish(&draft), DSDN_E_INCOMPLETE, "not satisfied"); /* too early for Alice alone */
    sign(&bob, &draft);
    assert_int_equal(submit(&draft), DSDN_OUTCOME_OK);
    assert_int_equal(phantom_draft_len(&draft), payload_len);

    draft = shared_payment(&policy, to);
    sign(&carol, &draft);
    FAILS(phantom_draft_add_preimage(&draft, hash, &error), DSDN_E_USAGE, "does not ask");
    FAILS(finish(&draft), DSDN_E_INCOMPLETE, "not satisfied");
    OK(phantom_draft_add_preimage(&draft, preimage, &error));
    assert_int_equal(submit(&draft), DSDN_OUTCOME_OK);

    OK(parse(&policy, "thresh(2,%s,after(50))", alice.key));
    draft = shared_payment(&policy, to);
    draft.not_before = 50;
    sign(&alice, &draft);
    assert_int_equal(submit(&draft), PHANTOM_REFUSE(TOO_EARLY));
    chain_skip(hub, 50);
    assert_int_equal(submit(&draft), DSDN_OUTCOME_OK);
}

static void test_malformed_policies_name_the_cause(void **state)
{
    (void)state;
    struct phantom_policy p;
    FAILS(parse(&p, ""), DSDN_E_USAGE, "missing");
    FAILS(parse(&p, "musig(%s)", alice.key), DSDN_E_USAGE, "at least two");
    FAILS(parse(&p, "musig(%s,%s)", alice.key, alice.key), DSDN_E_USAGE, "twice");
    FAILS(parse(&p, "musig(%s,%s", alice.key, bob.key), DSDN_E_USAGE, "closing parenthesis");
    FAILS(parse(&p, "musig(%s,%sq)", alice.key, bob.key), DSDN_E_USAGE, "character 73 (not counting spaces): the checksum");
    FAILS(parse(&p, "thresh(3,%s,%s)", alice.key, bob.key), DSDN_E_USAGE, "threshold");
    FAILS(parse(&p, "thresh(0,%s)", alice.key), DSDN_E_USAGE, "threshold");
    FAILS(parse(&p, "thresh(1,thresh(1,thresh(1,thresh(1,after(1)))))"), DSDN_E_USAGE, "3 levels");
    FAILS(parse(&p, "after(-1)"), DSDN_E_USAGE, "not a number");
    FAILS(parse(&p, "after(1)x"), DSDN_E_USAGE, "follows the end");
    FAILS(parse(&p, "before(1)"), DSDN_E_USAGE, "expected musig");
    FAILS(parse(&p, "%05000d", 1), DSDN_E_USAGE, "4096");
    FAILS(parse(&p, "%04097d", 1), DSDN_E_USAGE, "4096");
    FAILS(parse(&p, "%04096d", 1), DSDN_E_USAGE, "too long");
    FAILS(parse(&p, "after(1\x7f)"), DSDN_E_USAGE, "printable");
    FAILS(parse(&p, "after(%019d)", 1), DSDN_E_USAGE, "too large");
    OK(parse(&p, "after(%018d)", 1));
    FAILS(parse(&p, "thresh(257,after(1))"), DSDN_E_USAGE, "too large");
    FAILS(parse(&p, "preimage(%065d)", 1), DSDN_E_USAGE, "64 hexadecimal");
    FAILS(parse(&p, "preimage(%063dx)", 1), DSDN_E_USAGE, "64 hexadecimal");

    struct phantom_address to = {.shard = 3, .kind = PHANTOM_LOCK_PREDICATE};
    char address[PHANTOM_ADDRESS_CAP];
    phantom_address_format(&to, address);
    FAILS(parse(&p, "%s", address), DSDN_E_USAGE, "expected a key");
    FAILS(parse(&p, "next(%s)", address), DSDN_E_USAGE, "comma");
    FAILS(parse(&p, "next(%s,x)", address), DSDN_E_USAGE, "an amount");
    OK(parse(&p, "next(%s,2)", address));
    assert_true(p.nodes[0].shard == 3 && p.nodes[0].lock_kind == to.kind && p.nodes[0].number == 2 * PC &&
                phantom_policy_is_open(&p));
    phantom_book_silent_address(&bob.book, 0, &to);
    phantom_address_format(&to, address);
    FAILS(parse(&p, "next(%s,2)", address), DSDN_E_USAGE, "silent");
}

static void assert_shows(const struct phantom_draft *draft, const struct person *p, const char *words, bool expected)
{
    struct dsdn_text text;
    dsdn_text_init(&text, PHANTOM_DRAFT_MAX, 0);
    phantom_draft_show(draft, &p->keys, &text);
    if ((strstr(text.bytes, words) != NULL) != expected) fail_msg("\"%s\" in:\n%s", words, text.bytes);
    dsdn_text_free(&text);
}

static void test_a_signer_verifies_what_a_draft_claims(void **state)
{
    (void)state;
    struct phantom_coin coin = give(address_of(&alice, PHANTOM_CHAIN_RECEIVE), 5 * PC);
    struct phantom_address silent, thief = address_of(&carol, PHANTOM_CHAIN_RECEIVE);
    phantom_book_silent_address(&bob.book, 0, &silent);
    struct phantom_draft draft = payment(silent, PC);
    fund(&alice, &draft, &coin, 1);
    assert_shows(&draft, &alice, "Spends     5 PC of yours", true);
    assert_shows(&draft, &alice, "Fee        0.000024 PC", true);
    assert_shows(&draft, &alice, "(your change key 0)", true);

    struct phantom_draft forged = draft;
    memcpy(forged.paths[1].key, thief.lock, 32);
    forged.outputs[1].address = thief;
    assert_shows(&forged, &alice, "your change", false);

    memcpy(draft.outputs[0].address.lock, thief.lock, 32);
    FAILS(try_sign(&alice, &draft, 1, &dsdn_io_system), DSDN_E_SIGNATURE, "does not pay the address");

    struct phantom_policy policy;
    OK(parse(&policy, "thresh(1,musig(%s,%s))", alice.key, bob.key));
    draft = shared_payment(&policy, thief);
    draft.inputs[draft.input_cnt++] = pair_payment().inputs[0]; /* the same group, without the predicate */
    phantom_draft_sort(&draft);
    FAILS(phantom_draft_check(&draft, &error), DSDN_E_MALFORMED, "not by the policy");
}

static void test_only_the_bond_role_bonds_and_unbonds(void **state)
{
    (void)state;
    enum { WALLET = 1 << PHANTOM_ROLE_WALLET, BOND = 1 << PHANTOM_ROLE_BOND, PAYOUT = 1 << PHANTOM_ROLE_PAYOUT };
    struct phantom_coin coin = give(address_of(&alice, PHANTOM_CHAIN_RECEIVE), 120 * PC);
    struct phantom_draft bond = {.type = PHANTOM_TYPE_bond_locked, .amount = 100 * PC};
    struct phantom_enrolment *e = &bond.enrolment;
    struct phantom_path operator_path = {.chain = PHANTOM_CHAIN_OPERATOR};
    struct dsdn_sign_key seat = chain_seat(5);
    uint8_t point[33], message[32];
    memcpy(bond.genesis, hub->genesis.hash, 32);
    memcpy(e->seat, seat.public_key, 32);
    memcpy(e->attest_key, chain_account(5).key, 32);
    memcpy(e->bond_key, address_of(&alice, PHANTOM_CHAIN_BOND).lock, 32);
    memcpy(e->payout_key, address_of(&alice, PHANTOM_CHAIN_PAYOUT).lock, 32);
    assert_true(phantom_keys_point(&alice.keys, &operator_path, point));
    memcpy(e->operator_key, point + 1, 32);
    phantom_draft_add_path(&bond, point + 1, &operator_path);
    assert_false(phantom_draft_set_seat_address(&bond, "\033[2J"));
    assert_true(phantom_draft_set_seat_address(&bond, "127.0.0.1:1"));
    phantom_enrolment_message(e, bond.genesis, message);
    dsdn_sign(&seat, message, e->seat_signature);
    fund(&alice, &bond, &coin, 1);
    assert_shows(&bond, &alice, "NOT your", false);
    assert_shows(&bond, &bob, "NOT your bond key", true);
    assert_shows(&bond, &alice, "Address    127.0.0.1:1\nBond       100 PC\n", true);
    FAILS(finish(&bond), DSDN_E_INCOMPLETE, "bond role has not signed");
    FAILS(try_sign(&alice, &bond, WALLET | PAYOUT, &dsdn_io_system), DSDN_E_USAGE, "bond role");
    OK(try_sign(&alice, &bond, BOND, &dsdn_io_system));
    FAILS(finish(&bond), DSDN_E_INCOMPLETE, "input 0");
    OK(try_sign(&alice, &bond, WALLET, &dsdn_io_system));
    assert_int_equal(submit(&bond), DSDN_OUTCOME_OK);

    /* The bond uses the first key of each chain. */
    FAILS(phantom_book_scan(&alice.book, bond.type, (struct dsdn_view){payload, payload_len - 1}, &error),
          DSDN_E_MALFORMED, "malformed");
    OK(phantom_book_scan(&alice.book, bond.type, (struct dsdn_view){payload, payload_len}, &error));
    for (int chain = 0; chain < PHANTOM_BOOK_CHAINS; chain++)
        assert_int_equal(alice.book.chains[chain].used, 1);

    struct phantom_draft unbond = payment(address_of(&alice, PHANTOM_CHAIN_CHANGE), 0);
    unbond.type = PHANTOM_TYPE_bond_unlocked;
    unbond.enrolment = *e;
    phantom_draft_id(&bond, unbond.bond_id);
    phantom_book_annotate(&alice.book, &unbond);
    FAILS(try_sign(&alice, &unbond, WALLET | PAYOUT, &dsdn_io_system), DSDN_E_USAGE, "only the seat's bond key");

    /* Neither the signer nor the ledger lets the payout key pose as the bond key. */
    struct phantom_draft posing = unbond;
    uint8_t secret[32], signature[64];
    memcpy(posing.enrolment.bond_key, e->payout_key, 32);
    assert_shows(&posing, &alice, "NOT your bond key", true);
    FAILS(finish(&posing), DSDN_E_INCOMPLETE, "bond key has not signed");
    FAILS(try_sign(&alice, &posing, PAYOUT, &dsdn_io_system), DSDN_E_USAGE, "only the seat's bond key");
    assert_true(phantom_keys_secret(&alice.keys, phantom_draft_path(&posing, e->payout_key), e->payout_key, secret));
    phantom_draft_id(&posing, message);
    assert_true(phantom_schnorr_sign(secret, message, NULL, signature));
    phantom_draft_add_signature(&posing, e->payout_key, signature);
    assert_int_not_equal(submit(&posing), DSDN_OUTCOME_OK);

    OK(try_sign(&alice, &unbond, BOND, &dsdn_io_system));
    assert_int_equal(submit(&unbond), DSDN_OUTCOME_OK);
}

static int read_changed(const char *text, const char *from, const char *to)
{
    char changed[8192];
    struct phantom_draft draft;
    const char *at = strstr(text, from);
    assert_non_null(at);
    snprintf(changed, sizeof changed, "%.*s%s%s", (int)(at - text), text, to, at + strlen(from));
    return phantom_draft_read(&draft, changed, strlen(changed), &error);
}

static void test_malformed_drafts_name_the_cause(void **state)
{
    (void)state;
    struct phantom_coin coin = give(address_of(&alice, PHANTOM_CHAIN_RECEIVE), 5 * PC);
    struct phantom_draft draft = payment(address_of(&bob, PHANTOM_CHAIN_RECEIVE), PC), changed;
    struct dsdn_text t;
    fund(&alice, &draft, &coin, 1);
    sign(&alice, &draft);
    dsdn_text_init(&t, PHANTOM_DRAFT_MAX, 0);
    phantom_draft_write(&draft, &t);
    FAILS(read_changed(t.bytes, "draft-1", "draft-2"), DSDN_E_FORMAT, "not a Phantom draft");
    FAILS(read_changed(t.bytes, "\"100000000\"", "\"200000000\""), DSDN_E_CHECKSUM, "changed or damaged");
    FAILS(read_changed(t.bytes, "\"100000000\"", "100000000"), DSDN_E_MALFORMED, "\"value\" must be a string");
    FAILS(read_changed(t.bytes, "\"100000000\"", "\"18446744073709551615\""), DSDN_E_MALFORMED, "too large");
    FAILS(read_changed(t.bytes, "pc1q", "pc1p"), DSDN_E_MALFORMED, "output 0 has an invalid Phantom address");
    FAILS(read_changed(t.bytes, "\"shard\"", "\"\\u001b[2J\":1,\"shard\""), DSDN_E_MALFORMED, "\"?[2J\" is not a known member");
    FAILS(read_changed(t.bytes, "\"change\"", "\"other\""), DSDN_E_MALFORMED, "\"chain\"");
    FAILS(read_changed(t.bytes, "UtxoTx", "Tx"), DSDN_E_MALFORMED, "\"type\"");
    FAILS(read_changed(t.bytes, "\"shard\":0", "\"shard\":64"), DSDN_E_MALFORMED, "0 to 63");
    FAILS(read_changed(t.bytes, "\"kind\":0", "\"kind\":2"), DSDN_E_MALFORMED, "0 to 1");
    FAILS(read_changed(t.bytes, "\"change\",\"index\":0", "\"change\",\"index\":10000000"), DSDN_E_MALFORMED,
          "0 to 9999999");
    FAILS(read_changed(t.bytes, "{", "{\"bond\":{},"), DSDN_E_MALFORMED, "not a known member");
    FAILS(read_changed(t.bytes, "[{", "[{\"val\":1,"), DSDN_E_MALFORMED, "not a known member");
    FAILS(read_changed(t.bytes, "[{", "[{\"datum\":\"123\","), DSDN_E_MALFORMED, "\"datum\"");
    FAILS(read_changed(t.bytes, "[{", "[1,{"), DSDN_E_MALFORMED, "wrong type");
    FAILS(read_changed(t.bytes, "{", "{\"musig\":1,"), DSDN_E_MALFORMED, "must be an array");
    FAILS(read_changed(t.bytes, "{", "{\"musig\":[{}],"), DSDN_E_MALFORMED, "too many");
    FAILS(read_changed(t.bytes, "{", "{\"policy\":\"x()\","), DSDN_E_USAGE, "invalid policy");
    FAILS(read_changed(t.bytes, "{", "{\"policy\":\"after(1)\","), DSDN_E_MALFORMED, "locks none");
    FAILS(read_changed(t.bytes, "\"address\"", "\"lock\":\"\",\"address\""), DSDN_E_MALFORMED,
          "only for a silent output");
    FAILS(phantom_draft_read(&changed, t.bytes, t.len / 2, &error), DSDN_E_MALFORMED, "line 1");
    dsdn_text_free(&t);

    changed = draft;
    changed.signatures[0].bytes[5] ^= 1;
    FAILS(phantom_draft_check(&changed, &error), DSDN_E_SIGNATURE, "signature 0");
    changed.inputs[changed.input_cnt++] = changed.inputs[0];
    FAILS(phantom_draft_check(&changed, &error), DSDN_E_MALFORMED, "repeated");
    changed = draft;
    changed.outputs[1].value = 5 * PC;
    FAILS(phantom_draft_check(&changed, &error), DSDN_E_MALFORMED, "worth more");
}

#define REFUSED(valid, member, value, words)                                                                 \
    do {                                                                                                     \
        changed = (valid);                                                                                   \
        changed.member = (value);                                                                            \
        FAILS(phantom_draft_check(&changed, &error), DSDN_E_MALFORMED, words);                               \
    } while (0)

static void test_each_kind_of_draft_has_its_form(void **state)
{
    (void)state;
    struct phantom_draft changed, unlocking = {.type = PHANTOM_TYPE_bond_unlocked, .output_cnt = 1};
    struct phantom_draft paying = {
        .type = PHANTOM_TYPE_utxo_tx_submitted,
        .input_cnt = 2,
        .output_cnt = 3,
        .inputs = {{.value = 2}, {.index = 1, .value = 2}},
        .outputs = {{.value = 1}, {.value = 1}, {.value = 2, .address.silent = true}}};
    OK(phantom_draft_check(&paying, &error));
    FAILS(phantom_draft_finish(&paying, payload, &payload_len, &error), DSDN_E_INCOMPLETE,
          "owner of the inputs");
    REFUSED(paying, input_cnt, 0, "no inputs");
    REFUSED(paying, output_cnt, 0, "no outputs");
    REFUSED(paying, inputs[0].index, 2, "input 1 is repeated or out of order");
    REFUSED(paying, inputs[1].kind, PHANTOM_LOCK_PREDICATE, "not the draft's policy");
    REFUSED(paying, outputs[1].value, 0, "output 1 is out of order");
    REFUSED(paying, outputs[2].value, 3, "worth more");
    REFUSED(paying, outputs[0].address.silent, true, "silent");
    REFUSED(paying, shard, 1, "silent");
    REFUSED(paying, type, PHANTOM_TYPE_bond_locked, "silent");

    OK(phantom_draft_check(&unlocking, &error));
    REFUSED(unlocking, shard, 1, "only in shard 0");
    REFUSED(unlocking, input_cnt, 1, "an unlocking");
    REFUSED(unlocking, policy.node_cnt, 1, "an unlocking");
    REFUSED(unlocking, not_before, 1, "an unlocking");
    REFUSED(unlocking, output_cnt, 0, "an unlocking");
    REFUSED(unlocking, output_cnt, 2, "an unlocking");
    REFUSED(unlocking, outputs[0].value, 1, "an unlocking");
    REFUSED(unlocking, outputs[0].datum.len, 1, "an unlocking");
    REFUSED(unlocking, outputs[0].address.shard, 1, "an unlocking");

    static const struct phantom_coin coins[] = {{.value = 2},
                                                {.value = 3},
                                                {.value = 2, .kind = 1},
                                                {.value = 2, .lock = {1}},
                                                {.value = 2, .datum.len = 1}};
    for (size_t i = 0; i < sizeof coins / sizeof *coins; i++)
        assert_int_equal(phantom_draft_spends(&paying, &coins[i]), i == 0);

    char address[130] = "";
    memset(address, '~', 129);
    assert_false(phantom_draft_set_seat_address(&changed, address) ||
                 phantom_draft_set_seat_address(&changed, "a b"));
    assert_true(phantom_draft_set_seat_address(&changed, address + 1));
}

static void test_a_signer_is_shown_every_term(void **state)
{
    (void)state;
    struct phantom_draft draft = pair_payment();
    assert_shows(&draft, &alice, "Spends     5 PC of musig(", true);
    assert_shows(&draft, &alice, "(back to the same policy)", true);
    draft.not_before = 9;
    draft.inputs[draft.input_cnt++] = (struct phantom_coin){.value = 2 * PC, .datum = {1, {0xcd}}};
    draft.outputs[0] = (struct phantom_draft_output){
        .value = PC, .address = address_of(&alice, PHANTOM_CHAIN_PAYOUT), .datum = {1, {0xab}}};
    draft.outputs[0].address.shard = 3;
    draft.outputs[1].address = address_of(&alice, PHANTOM_CHAIN_BOND);
    phantom_book_annotate(&alice.book, &draft);
    phantom_draft_sort(&draft);
    transmit(&draft);
    assert_shows(&draft, &alice, "Spends     2 PC of other keys\n", true);
    assert_shows(&draft, &alice, " (your payout key 0) in shard 3 with datum ab\n", true);
    assert_shows(&draft, &alice, "Valid      from anchor 9\n", true);
    assert_shows(&draft, &alice, "same policy", false);
    draft.outputs[0].address.kind =
        PHANTOM_LOCK_PREDICATE; /* she can spend neither this nor a coin of her bond key */
    assert_shows(&draft, &alice, "(your", false);
}

static void test_combining_collects_paths_signatures_and_preimages_once(void **state)
{
    (void)state;
    struct phantom_policy policy;
    uint8_t preimage[32] = {9}, hash[32];
    char hex[65];
    phantom_blake3(preimage, 32, hash);
    dsdn_hex_encode(hash, 32, hex);
    for (int needed = 1; needed <= 3; needed++) {
        OK(parse(&policy, "thresh(%d,thresh(1,%s),preimage(%s),after(0))", needed, alice.key, hex));
        assert_int_equal(phantom_policy_is_open(&policy), needed == 1);
    }
    struct phantom_draft draft = shared_payment(&policy, address_of(&carol, PHANTOM_CHAIN_RECEIVE)),
                         other = draft, unsigned_copy = draft;
    phantom_book_annotate(&carol.book, &other);
    OK(phantom_draft_add_preimage(&other, preimage, &error));
    sign(&alice, &other);
    for (int i = 0; i < 2; i++) OK(phantom_draft_combine(&draft, &other, &error));
    assert_true(draft.path_cnt == 1 && draft.signature_cnt == 1 && draft.preimage_cnt == 1);
    assert_int_equal(submit(&draft), DSDN_OUTCOME_OK);
    other.signatures[0].bytes[0] ^= 1;
    FAILS(phantom_draft_combine(&unsigned_copy, &other, &error), DSDN_E_SIGNATURE, "signature 0");
}

static void test_keys_and_groups_of_a_policy_have_limits(void **state)
{
    (void)state;
    struct phantom_policy p;
    char text[4096] = "", key[PHANTOM_ADDRESS_CAP];
    uint8_t point[33], seed[32];
    for (uint32_t i = 0; i < 33; i++) {
        if (i == 32) OK(parse(&p, "musig(%s)", text + 1));
        assert_true(phantom_keys_point(&alice.keys, &(struct phantom_path){.index = i}, point));
        text[strlen(text)] = ',';
        phantom_policy_key_format(point + 1, text + strlen(text));
    }
    FAILS(parse(&p, "musig(%s)", text + 1), DSDN_E_USAGE, "at most 32 members");
    phantom_bech32m_encode(key, "pckey", 1, point + 1, 32);
    FAILS(parse(&p, "%s", key), DSDN_E_USAGE, "expected a key");
    phantom_seed_format(point + 1, key);
    FAILS(parse(&p, "%s", key), DSDN_E_USAGE, "expected a key");
    phantom_policy_key_format((uint8_t[32]){0}, key);
    FAILS(parse(&p, "%s", key), DSDN_E_USAGE, "expected a key");
    for (uint8_t version = 0; version < 2; version++) {
        phantom_bech32m_encode(key, "pcseed", version, point, 31u + version);
        FAILS(phantom_seed_parse(seed, key, strlen(key), &error), DSDN_E_USAGE, "has 66");
    }
    for (size_t i = 0; i < PHANTOM_PREDICATE_NODES; i++) memcpy(text + 9 * i, ",after(1)", 10);
    FAILS(parse(&p, "thresh(1%s)", text), DSDN_E_USAGE, "too many parts");
}

static void test_a_round_of_musig_needs_valid_nonces_of_the_listed_members(void **state)
{
    (void)state;
    struct phantom_draft draft = pair_payment(), changed;
    struct dsdn_text t;
    struct stat status;
    char path[512], member[2][65], preimage[128];
    sign(&alice, &draft);
    assert_true(nonce_file(path) && stat(path, &status) == 0 && (status.st_mode & 077) == 0);
    const struct phantom_draft begun = draft;
    const int hers = draft.members[1].has_nonce;
    for (size_t half = 0; half < 66; half += 33) {
        changed = draft;
        changed.members[hers].nonce[half] = 4;
        FAILS(phantom_draft_check(&changed, &error), DSDN_E_SIGNATURE, "invalid MuSig2 nonce");
    }
    sign(&bob, &draft);
    changed = draft;
    changed.members[hers].has_nonce = false;
    FAILS(phantom_draft_check(&changed, &error), DSDN_E_SIGNATURE, bob.key);
    OK(dsdn_io_write_file(&dsdn_io_system, path, draft.genesis, 32, &error));
    NONCE_IS_GONE(&draft);
    changed = begun;
    OK(parse(&changed.policy, "musig(%s,%s)", bob.key, alice.key));
    FAILS(phantom_draft_combine(&changed, &draft, &error), DSDN_E_USAGE, "different transactions");

    dsdn_text_init(&t, PHANTOM_DRAFT_MAX, 0);
    phantom_draft_write(&begun, &t);
    for (int i = 0; i < 2; i++) dsdn_hex_encode(begun.policy.members[i] + 1, 32, member[i]);
    FAILS(read_changed(t.bytes, member[0], member[1]), DSDN_E_MALFORMED, "in their order");
    FAILS(read_changed(t.bytes, "\"nonce\"", "\"partial\""), DSDN_E_MALFORMED, "\"nonce\" must be");
    (void)snprintf(preimage, sizeof preimage, "{\"preimages\":[{\"preimage\":\"%064d\"}],", 0);
    FAILS(read_changed(t.bytes, "{", preimage), DSDN_E_MALFORMED, "fits no leaf");
    dsdn_text_free(&t);
}

static void test_a_silent_payment_needs_every_key_and_a_tweak_is_a_scalar(void **state)
{
    (void)state;
    struct phantom_coin coins[] = {give(address_of(&alice, PHANTOM_CHAIN_RECEIVE), PC),
                                   give(address_of(&carol, PHANTOM_CHAIN_RECEIVE), PC)};
    struct phantom_address silent;
    struct dsdn_text t;
    phantom_book_silent_address(&bob.book, 0, &silent);
    struct phantom_draft draft = payment(silent, PC);
    fund(&alice, &draft, coins, 2);
    phantom_book_annotate(&carol.book, &draft);
    FAILS(try_sign(&alice, &draft, 1, &dsdn_io_system), DSDN_E_USAGE, "keys of all inputs");
    FAILS(try_sign(&carol, &draft, 1, &dsdn_io_system), DSDN_E_USAGE, "keys of all inputs");
    draft.paths[0].path.chain = PHANTOM_CHAIN_SILENT;
    memset(draft.paths[0].path.tweak, 0xff, 32);
    dsdn_text_init(&t, PHANTOM_DRAFT_MAX, 0);
    phantom_draft_write(&draft, &t);
    FAILS(phantom_draft_read(&draft, t.bytes, t.len, &error), DSDN_E_MALFORMED, "\"tweak\" is too large");
    dsdn_text_free(&t);
}

static void test_a_bond_and_its_unlocking_show_each_of_their_keys(void **state)
{
    (void)state;
    static const struct {
        const char *words;
        bool locking, unlocking;
    } cases[] = {{"Bond in shard 0", true, false}, {"Unlocking of a bond", false, true},
                 {"Seat       01", true, true},    {"Bond key   02", true, true},
                 {"Payout key 03", true, false},   {"Operator   04", true, false},
                 {"Attest key 05", true, false},   {"Pays       the bond to", false, true}};
    struct phantom_draft draft = {
        .output_cnt = 1,
        .enrolment = {
            .seat = {1}, .bond_key = {2}, .payout_key = {3}, .operator_key = {4}, .attest_key = {5}}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        draft.type = PHANTOM_TYPE_bond_locked;
        assert_shows(&draft, &alice, cases[i].words, cases[i].locking);
        draft.type = PHANTOM_TYPE_bond_unlocked;
        assert_shows(&draft, &alice, cases[i].words, cases[i].unlocking);
    }
}

static void test_each_leaf_gets_its_own_preimage(void **state)
{
    static const uint8_t preimages[2][32] = {{1}, {2}};
    struct phantom_policy policy;
    uint8_t hash[32];
    char hex[2][65];
    (void)state;
    for (int i = 0; i < 2; i++) phantom_blake3(preimages[i], 32, hash), dsdn_hex_encode(hash, 32, hex[i]);
    assert_int_equal(parse(&policy, "thresh(2,preimage(%s),preimage(%s))", hex[0], hex[1]), 0);
    struct phantom_draft draft = shared_payment(&policy, address_of(&bob, PHANTOM_CHAIN_RECEIVE));
    for (int i = 0; i < 2; i++) {
        assert_int_equal(finish(&draft), DSDN_E_INCOMPLETE);
        assert_int_equal(phantom_draft_add_preimage(&draft, preimages[i], NULL), 0);
    }
    assert_int_equal(submit(&draft), DSDN_OUTCOME_OK);
}

static void test_the_parts_of_a_draft_keep_their_limits(void **state)
{
    static char large[PHANTOM_DRAFT_MAX + 1];
    struct phantom_draft draft = pair_payment();
    struct phantom_policy policy;
    struct dsdn_text t;
    char key[PHANTOM_KEY_TEXT_CAP];
    (void)state;
    dsdn_text_init(&t, PHANTOM_DRAFT_MAX, 0);
    phantom_draft_write(&draft, &t);
    FAILS(read_changed(t.bytes, "\"inputs\":", "\"signatures\":1,\"inputs\":"), DSDN_E_MALFORMED,
          "must be an array");
    memcpy(memset(large, ' ', sizeof large), t.bytes, t.len);
    dsdn_text_free(&t);
    assert_int_equal(phantom_draft_read(&draft, large, sizeof large, NULL), DSDN_E_TOO_LARGE);
    assert_int_equal(phantom_draft_read(&draft, large, sizeof large - 1, NULL), 0);
    for (uint8_t i = 0; i <= PHANTOM_DRAFT_KEYS; i++) {
        const uint8_t bytes[64] = {i};
        phantom_draft_add_path(&draft, bytes, &(struct phantom_path){0});
        phantom_draft_add_signature(&draft, bytes, bytes);
    }
    assert_true(draft.path_cnt == PHANTOM_DRAFT_KEYS && draft.signature_cnt == PHANTOM_DRAFT_KEYS);
    assert_true(phantom_draft_set_seat_address(&draft, "~") &&
                !phantom_draft_set_seat_address(&draft, "a\x7f"));

    assert_true(phantom_policy_parse(&policy, "after(1)", 9, &error) &&
                strstr(error.message, "not printable"));
    assert_true(parse(&policy, "next(x,1)") && strstr(error.message, "address"));
    phantom_bech32m_encode(key, "pckey", 0, draft.policy.lock, 31);
    assert_int_not_equal(parse(&policy, "%s", key), 0);
}

static void test_a_truncated_nonce_counts_as_lost(void **state)
{
    struct phantom_draft draft = pair_payment();
    char path[512];
    (void)state;
    sign(&alice, &draft);
    sign(&bob, &draft);
    assert_true(nonce_file(path) && !truncate(path, 31));
    NONCE_IS_GONE(&draft);
}

static void test_a_silent_payment_can_be_signed_again_but_not_in_another_shard(void **state)
{
    struct phantom_coin coin = give(address_of(&alice, PHANTOM_CHAIN_RECEIVE), 5 * PC);
    struct phantom_address to;
    (void)state;
    phantom_book_silent_address(&bob.book, 0, &to);
    struct phantom_draft draft = payment(to, PC);
    fund(&alice, &draft, &coin, 1);
    sign(&alice, &draft);
    draft.signature_cnt = 0;
    sign(&alice, &draft);
    draft.signature_cnt = 0;
    draft.outputs[0].address.shard = 1;
    FAILS(phantom_draft_check(&draft, &error), DSDN_E_MALFORMED, "silent");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_two_signers_need_three_steps),
        TEST(test_a_predicate_names_the_group_that_has_begun),
        TEST(test_three_signers_work_in_parallel),
        TEST(test_a_restored_backup_does_not_bring_a_nonce_back),
        TEST(test_only_one_of_several_processes_gets_a_nonce),
        TEST(test_nothing_is_signed_until_the_nonce_is_erased_and_synced),
        TEST(test_a_nonce_serves_only_its_own_draft),
        TEST(test_each_branch_of_a_predicate_can_be_spent),
        TEST(test_malformed_policies_name_the_cause),
        TEST(test_a_signer_verifies_what_a_draft_claims),
        TEST(test_only_the_bond_role_bonds_and_unbonds),
        TEST(test_malformed_drafts_name_the_cause),
        TEST(test_each_kind_of_draft_has_its_form),
        TEST(test_a_signer_is_shown_every_term),
        TEST(test_combining_collects_paths_signatures_and_preimages_once),
        TEST(test_keys_and_groups_of_a_policy_have_limits),
        TEST(test_a_round_of_musig_needs_valid_nonces_of_the_listed_members),
        TEST(test_a_silent_payment_needs_every_key_and_a_tweak_is_a_scalar),
        TEST(test_a_bond_and_its_unlocking_show_each_of_their_keys),
        TEST(test_each_leaf_gets_its_own_preimage),
        TEST(test_the_parts_of_a_draft_keep_their_limits),
        TEST(test_a_truncated_nonce_counts_as_lost),
        TEST(test_a_silent_payment_can_be_signed_again_but_not_in_another_shard),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
