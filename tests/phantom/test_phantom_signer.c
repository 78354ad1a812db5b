/* The commands of dsdn-signer, and its keys and files as docs/formats/phantom-wallet.md defines them. */
#include "tests/support/scratch.h"

#include "products/phantom/apps/keyring/keyring.h"
#include "tests/support/fail_call.h"

#include <signal.h>
#include <sodium.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#define MUST(call) assert_int_equal(call, 0)

static const uint8_t seed[32] = {1};
static struct phantom_keys keys;
static struct phantom_draft draft;
static struct path dir;
static char out[4096], err[4096];

int __real_main(int argc, char **argv);

INSTEAD(int, isatty, (int fd))
{
    return fd == STDIN_FILENO;
}

static void write_text(const char *path, const char *text)
{
    spew(path, (const uint8_t *)text, strlen(text));
}

static size_t read_text(const char *path, char text[4096])
{
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    size_t len = fread(text, 1, 4095, file);
    text[len] = 0;
    MUST(fclose(file));
    return len;
}

static _Noreturn void run_child(const char *command)
{
    char line[256], *argv[16] = {0}, *rest = line;
    int argc = 0;
    (void)snprintf(line, sizeof line, "dsdn-signer %s", command);
    while (rest) argv[argc++] = strsep(&rest, " ");
    (void)signal(SIGSEGV, SIG_DFL); /* cmocka's handler would run the remaining tests */
    if (!freopen("in", "r", stdin) || !freopen("out", "w", stdout) || !freopen("err", "w", stderr)) _exit(99);
    int status = __real_main(argc, argv);
    if (!status && prctl(PR_GET_DUMPABLE)) status = 98;
    (void)fflush(NULL);
    _exit(status);
}

/* The command must end with `status`, and print `words` on either stream.  The file "in" is its terminal. */
static void run(int status, const char *words, const char *command)
{
    int ended;
    (void)fflush(NULL);
    pid_t child = fork();
    if (!child) run_child(command);
    assert_int_equal(waitpid(child, &ended, 0), child);
    read_text("out", out);
    read_text("err", err);
    if (ended != status << 8 || (!strstr(out, words) && !strstr(err, words)))
        fail_msg("`%s` gave wait status 0x%x:\n%s%s", command, (unsigned)ended, out, err);
}

static struct phantom_bip32 account_key(uint32_t account)
{
    struct phantom_bip32 key;
    assert_true(phantom_bip32_master(&key, seed, 32) && phantom_bip32_step(&key, PHANTOM_HARDENED + 20547) &&
                phantom_bip32_step(&key, PHANTOM_HARDENED + account));
    return key;
}

static struct phantom_bip32 key_at(uint32_t account, uint32_t chain, uint32_t index)
{
    struct phantom_bip32 key = account_key(account);
    assert_true(phantom_bip32_step(&key, chain) && phantom_bip32_step(&key, index));
    return key;
}

/* Writes an unsigned payment from the first key of a chain to the file "draft". */
static void write_payment(enum phantom_chain chain)
{
    const struct phantom_path path = {.chain = chain};
    uint8_t point[33];
    draft = (struct phantom_draft){
        .type = PHANTOM_TYPE_utxo_tx_submitted, .genesis = {0xab}, .input_cnt = 1, .output_cnt = 1};
    draft.inputs[0].value = 30000;
    draft.outputs[0].value = 20000;
    assert_true(phantom_keys_point(&keys, &path, point));
    memcpy(draft.inputs[0].lock, point + 1, 32);
    memcpy(draft.outputs[0].address.lock, point + 1, 32);
    phantom_draft_add_path(&draft, point + 1, &path);
    MUST(keyring_save_draft(&draft, "draft", NULL));
}

static int set_up(void **state)
{
    char text[PHANTOM_SEED_TEXT_CAP];
    (void)state;
    dir = scratch_make();
    MUST(chdir(dir.text));
    phantom_seed_format(seed, text);
    write_text("seed", text);
    write_text("in", "");
    run(0, "Created the keys in signer.\n", "restore --seed-file seed");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    MUST(chdir("/"));
    scratch_remove(&dir);
    return 0;
}

static void keys_have_the_documented_paths(void **state)
{
    static const struct {
        const char *name;
        uint32_t account;
    } chains[] = {{"receive", 0}, {"change", 0}, {"payout", 2},  {"bond", 1},
                  {"shared", 0},  {"silent", 0}, {"operator", 1}};
    char text[PHANTOM_KEY_TEXT_CAP];
    uint8_t point[33], secret[32];
    (void)state;
    for (enum phantom_chain chain = 0; chain < PHANTOM_CHAIN_CNT; chain++) {
        const struct phantom_bip32 key = key_at(chains[chain].account, chain, 7);
        assert_string_equal(phantom_chain_names[chain], chains[chain].name);
        assert_true(phantom_keys_point(&keys, &(struct phantom_path){.chain = chain, .index = 7}, point));
        assert_memory_equal(point, key.point, 33);
        assert_false(phantom_keys_secret(&keys, &(struct phantom_path){.chain = chain}, point + 1, secret));
    }
    const struct phantom_bip32 scan = account_key(3), last = key_at(0, 4, 99);
    assert_memory_equal(keys.scan_secret, scan.secret, 32);
    phantom_policy_key_format(last.point + 1, text);
    run(0, text, "key --index 99 --json");
    assert_memory_equal(out, "{\"key\":\"pckey1q", 15);
    run(1, "--index", "key --index 100");
}

static void an_export_has_the_documented_checksum(void **state)
{
    uint8_t values[3 * 65 + 32], hash[32];
    char hex[17];
    (void)state;
    for (size_t role = 0; role < 3; role++) {
        memcpy(values + 65 * role, keys.accounts[role].point, 33);
        memcpy(values + 65 * role + 33, keys.accounts[role].chain_code, 32);
    }
    memcpy(values + sizeof values - 32, keys.scan_secret, 32);
    phantom_tagged_hash(hash, "Phantom/watch", &(struct dsdn_view){values, sizeof values}, 1);
    dsdn_hex_encode(hash, 8, hex);
    run(0, hex, "export --json");
    assert_memory_equal(out, "{\"format\":\"phantom-watch-1\"", 27);
    out[25] = '2';
    write_text("signer/watch.json", out);
    run(4, "not the output of", "export");
    run(2, "there are no keys in none", "export --wallet none");
}

static void a_secret_file_holds_only_its_roles_under_the_first_line_of_the_passphrase(void **state)
{
    uint8_t file[4096], other[4096], key[32], secrets[96];
    struct stat status;
    (void)state;
    write_text("passphrase", "a b\r\nignored\r\n");
    run(0, "{\"wallet\":\"b\"}\n",
        "restore -w b --seed-file seed -r bond --passphrase-file passphrase --json");
    assert_true(stat("b", &status) == 0 && (status.st_mode & 077) == 0);
    assert_int_equal(read_text("b/secret", (char *)file), read_text("signer/secret", (char *)other));
    assert_memory_equal(file, "PCSECRT1\1\2", 10);
    assert_memory_equal(other, "PCSECRT1\0\7", 10);
    assert_memory_not_equal(file + 10, other + 10, 16);
    assert_memory_not_equal(file + 26, other + 26, 24);
    MUST(crypto_pwhash(key, 32, "a b", 3, file + 10, 3, 64 << 20, crypto_pwhash_ALG_ARGON2ID13));
    MUST(crypto_aead_xchacha20poly1305_ietf_decrypt(secrets, NULL, NULL, file + 50, 112, file, 50, file + 26,
                                                    key));
    assert_memory_equal(secrets + 32, keys.accounts[PHANTOM_ROLE_BOND].secret, 32);
    assert_true(dsdn_zero32(secrets) && dsdn_zero32(secrets + 64));
}

static void a_printed_seed_restores_its_keys(void **state)
{
    char key[sizeof out];
    (void)state;
    run(0, "\"seed\":\"pcseed1q", "init -w a --json");
    run(0, "not shown again:\n\n  pcseed1q", "init -w b");
    spew("seed", (const uint8_t *)strstr(out, "pcseed"), 66);
    run(0, "", "restore -w c --seed-file seed");
    assert_string_equal(out, "Created the keys in c.\n");
    run(0, "pckey1", "key -w b");
    memcpy(key, out, sizeof key);
    run(0, key, "key -w c");
    MUST(unlink("b/secret") || unlink("c/watch.json"));
    run(2, "already holds keys", "init -w b");
    run(2, "already holds keys", "init -w c");
}

static void only_y_or_yes_signs(void **state)
{
    static const char *const answers[] = {"Y\n", "yes\n", "n\n", "\n", "", "yes?\n"};
    (void)state;
    for (size_t i = 0; i < sizeof answers / sizeof *answers; i++) {
        write_payment(PHANTOM_CHAIN_RECEIVE);
        write_text("in", answers[i]);
        run(i < 2 ? 0 : 5, "Fee        0.0001 PC\nSign this? [y/N] ", "sign draft");
        assert_null(strstr(err, "nothing to add"));
        MUST(keyring_load_draft(&draft, "draft", NULL));
        assert_int_equal(draft.signature_cnt, i < 2);
    }
}

static void a_draft_is_reported_and_signed_only_by_its_role(void **state)
{
    uint8_t id[32];
    char hex[65];
    (void)state;
    write_payment(PHANTOM_CHAIN_PAYOUT);
    phantom_draft_id(&draft, id);
    dsdn_hex_encode(id, 32, hex);
    run(0, "Payment in shard 0\nGenesis    ab00", "show draft");
    run(0, "\"fee\":\"10000\",\"complete\":false,\"missing\":\"input 0 has no signature\"}",
        "show draft --json");
    assert_non_null(strstr(out, hex));
    run(1, "no key of this signer", "sign draft -y");
    run(1, "--role", "sign draft -y -r payout -r other");
    run(0, "\"complete\":true}", "sign draft -y -r payout -r bond --json");
    run(0, "nothing to add", "sign draft -y -r payout");
    write_payment(PHANTOM_CHAIN_BOND);
    run(1, "no key of this signer", "sign draft -y -r bond");
}

static void one_signer_completes_a_group_of_its_first_and_last_keys(void **state)
{
    char members[2][PHANTOM_KEY_TEXT_CAP], policy[256];
    (void)state;
    for (uint32_t i = 0; i < 2; i++) {
        const struct phantom_bip32 key = key_at(0, 4, 99 * i);
        phantom_policy_key_format(key.point + 1, members[i]);
    }
    write_payment(PHANTOM_CHAIN_RECEIVE);
    (void)snprintf(policy, sizeof policy, "musig(%s,%s)", members[0], members[1]);
    MUST(phantom_policy_parse(&draft.policy, policy, strlen(policy), NULL));
    memcpy(draft.inputs[0].lock, draft.policy.lock, 32);
    MUST(keyring_save_draft(&draft, "draft", NULL));
    run(0, "is complete", "sign draft -y");
    assert_null(strstr(err, "nothing to add"));
    run(0, "nothing to add", "sign draft -y");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int __wrap_main(void);
int __wrap_main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(keys_have_the_documented_paths),
        TEST(an_export_has_the_documented_checksum),
        TEST(a_secret_file_holds_only_its_roles_under_the_first_line_of_the_passphrase),
        TEST(a_printed_seed_restores_its_keys),
        TEST(only_y_or_yes_signs),
        TEST(a_draft_is_reported_and_signed_only_by_its_role),
        TEST(one_signer_completes_a_group_of_its_first_and_last_keys),
    };
    if (dsdn_sign_self_test(NULL) || phantom_keys_from_seed(&keys, seed, PHANTOM_ALL_ROLES, NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
