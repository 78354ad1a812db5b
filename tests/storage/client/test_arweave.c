/* link: dsdn_arweave */
/* Arweave's formats against vectors of arweave-js (tests/arweave/samples.js), and imports and exports against
 * a scripted server. */
#include "tests/support/scratch.h"

#include "products/storage/client/arweave/export.h"
#include "products/storage/formats/arweave/manifest.h"

#include <arpa/inet.h>
#include <openssl/bn.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#define OK(call) assert_string_equal((call) ? error.message : "", "")
#define BUNDLE   "BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBA"

static struct dsdn_error error;
static json_t *vectors;
static uint8_t pattern[7 * ARWEAVE_CHUNK_MAX];

static const char *text_of(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

/* ---- the server: a process that answers with the newest rule whose text is in the request line ---- */

static struct script {
    size_t cnt;
    struct rule {
        char text[64], body[8192];
        int status, hits, first_status;
        size_t len;
    } rules[32];
} * script;

static char url[40], home[] = "/tmp/dsdn-arweave-XXXXXX";
static struct dsdn client;
static struct arweave_server server;
static pid_t child;

static struct rule *answer(const char *text, int status, const char *body)
{
    struct rule *rule = &script->rules[script->cnt++];
    *rule = (struct rule){.status = status, .len = strlen(body)};
    strcpy(rule->text, text);
    strcpy(rule->body, body);
    return rule;
}

static void answer_json(const char *text, json_t *json)
{
    struct rule *rule = answer(text, 200, "");
    rule->len = json_dumpb(json, rule->body, sizeof rule->body, 0);
    json_decref(json);
}

static void serve(int fd)
{
    FILE *in = fdopen(fd, "r");
    char line[512] = "";
    long len = 0;
    struct rule *rule = &script->rules[script->cnt - 1];
    if (fgets(line, sizeof line, in))
        while (!strstr(line, rule->text)) rule--;
    while (fgets(line, sizeof line, in) && *line != '\r') sscanf(line, "Content-Length: %ld", &len);
    while (len--) getc(in);
    int status = !rule->hits++ && rule->first_status ? rule->first_status : rule->status;
    dprintf(fd, "HTTP/1.1 %d X\r\nConnection: close\r\nContent-Length: %zu\r\n", status, rule->len);
    if (status == 302) dprintf(fd, "Location: %s\r\n", rule->body);
    dprintf(fd, "\r\n");
    send(fd, rule->body, rule->len, 0);
    fclose(in);
}

static void forget_rules(void)
{
    script->cnt = 0;
    answer("", 404, "Not Found.");
}

static int go_on(void *self, struct dsdn_error *why)
{
    (void)self, (void)why;
    return DSDN_OK;
}

static int start(void **state)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    (void)state;
    assert_false(bind(listener, (struct sockaddr *)&address, len) || listen(listener, 8) ||
                 getsockname(listener, (struct sockaddr *)&address, &len));
    sprintf(url, "http://127.0.0.1:%d", ntohs(address.sin_port));
    script = mmap(NULL, sizeof *script, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    signal(SIGPIPE, SIG_IGN);
    if (!(child = fork()))
        for (prctl(PR_SET_PDEATHSIG, SIGKILL);;) serve(accept(listener, NULL, NULL));
    close(listener);
    for (size_t i = 0; i < sizeof pattern; i++) pattern[i] = (uint8_t)(i % 251);
    vectors = json_load_file(DSDN_SOURCE_DIR "/tests/arweave/vectors.json", 0, NULL);
    assert_true(vectors && (client.options.home = mkdtemp(home)) && chdir(home) == 0);
    return arweave_server_open(&server, &client, url, (struct dsdn_waiter){go_on, NULL}, &error);
}

static int stop(void **state)
{
    char command[64];
    (void)state;
    kill(child, SIGKILL);
    waitpid(child, NULL, 0);
    arweave_server_close(&server);
    json_decref(vectors);
    sprintf(command, "rm -r %s", home);
    return system(command);
}

/* ---- formats ---- */

static void assert_hash(const uint8_t hash[32], const char *expected)
{
    json_t *text = arweave_encode((struct dsdn_view){hash, 32});
    assert_string_equal(json_string_value(text), expected);
    json_decref(text);
}

static void roots_and_proofs_equal_those_of_arweave_js(void **state)
{
    const json_t *trees = json_object_get(vectors, "trees");
    (void)state;
    assert_int_equal(json_array_size(trees), 8);
    for (size_t i = 0; i < json_array_size(trees); i++) {
        size_t size = (size_t)json_integer_value(json_object_get(json_array_get(trees, i), "size")), len;
        struct arweave_tree tree = {.nodes = calloc(arweave_tree_node_cap(size), sizeof *tree.nodes)};
        struct dsdn_sha256 proofs;
        uint8_t hash[32], proof[ARWEAVE_PROOF_MAX];
        for (size_t at = 0; (len = arweave_chunk_len(size - at, true)); at += len)
            arweave_tree_add(&tree, (struct dsdn_view){pattern + at, len});
        arweave_tree_finish(&tree, hash);
        assert_hash(hash, text_of(json_array_get(trees, i), "root"));
        dsdn_sha256_init(&proofs);
        for (size_t at = 0; (len = arweave_chunk_len(size - at, true)); at += len)
            dsdn_sha256_update(&proofs, proof,
                               arweave_tree_prove(&tree, at, (struct dsdn_view){pattern + at, len}, proof));
        dsdn_sha256_final(&proofs, hash);
        assert_hash(hash, text_of(json_array_get(trees, i), "proofs"));
        free(tree.nodes);
    }
}

static void amounts_are_exact(void **state)
{
    static const char *const valid[] = {
        "0", "10", "0.25", "0.000000000001", "18446744.073709551617", "999999999999999999.999999999999"};
    static const char *const invalid[] = {
        "", ".", "-1", "1e3", "1.2.3", "1,5", "0.0000000000001", "1000000000000000000"};
    char text[ARWEAVE_AMOUNT_CAP];
    arweave_winston amount;
    (void)state;
    for (size_t i = 0; i < sizeof valid / sizeof *valid; i++) {
        assert_true(arweave_parse_ar(valid[i], &amount));
        assert_string_equal(arweave_format_ar(amount, text), valid[i]);
    }
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++)
        assert_false(arweave_parse_ar(invalid[i], &amount));
    assert_true(arweave_parse_ar(".5", &amount) && amount == 500000000000);
}

static void a_tag_cannot_add_a_header(void **state)
{
    struct dsdn_buffer tags = {0};
    char text[ARWEAVE_TAG_TEXT_CAP];
    (void)state;
    OK(arweave_tags_add(
        &tags, (struct arweave_tag){arweave_view("Content-Encoding"), arweave_view("gzip\r\nA: b")}, &error));
    OK(arweave_tags_add(
        &tags,
        (struct arweave_tag){arweave_view("content-type"), arweave_view(ARWEAVE_MANIFEST_TYPE "; a=b")},
        &error));
    assert_null(arweave_tags_text(&tags, "Content-Encoding", text));
    assert_true(arweave_is_manifest(&tags));
    dsdn_buffer_free(&tags);
}

/* ---- import ---- */

static int fetch(const char *vector, const char *expected, bool allow_unverified)
{
    struct arweave_content content = {.id = text_of(json_object_get(vectors, vector), "id")};
    char data[64] = "";
    int rc = arweave_fetch(&server, &content, allow_unverified, &error);
    arweave_header_free(&content.header);
    if (rc) return rc;
    OK(arweave_stage_read(&server.stage, content.data, data, &error));
    assert_string_equal(data, expected);
    assert_int_equal(content.verified, !allow_unverified);
    return DSDN_OK;
}

static void offer_transaction(const char *vector, const char *field, const char *value)
{
    json_t *changed = json_copy(json_object_get(vectors, vector));
    json_object_set_new(changed, field, json_string(value));
    forget_rules();
    answer_json("/tx/", changed);
}

static void any_change_of_a_transaction_is_found(void **state)
{
    static const char *const changes[][2] = {{"data", "aGVsbGE"},   {"reward", "1"},      {"quantity", "1"},
                                             {"last_tx", ""},       {"tags", ""},         {"owner", ""},
                                             {"denomination", "1"}, {"signature", "AAAA"}};
    (void)state;
    for (int format = 1; format <= 2; format++) {
        const char *vector = format == 1 ? "format1" : "format2";
        offer_transaction(vector, "unknown", "");
        OK(fetch(vector, "hello", format == 1));
        assert_int_equal(fetch("rsa", "", true), DSDN_E_SIGNATURE); /* valid, but for another ID */
        for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
            offer_transaction(vector, changes[i][0], changes[i][1]);
            assert_int_equal(fetch(vector, "", true), DSDN_E_SIGNATURE);
        }
    }
    offer_transaction("format1", "target", BUNDLE);
    assert_int_equal(fetch("format1", "", true), DSDN_E_MALFORMED);
}

static void count_warning(void *cnt, enum dsdn_notice_level level, const char *text)
{
    *(int *)cnt += level == DSDN_NOTICE_WARNING && strstr(text, "cut or extend");
}

static void format_1_counts_as_unverified(void **state)
{
    static int cnt;
    (void)state;
    client.options.notice = count_warning;
    client.options.self = &cnt;
    offer_transaction("format2", "unknown", "");
    OK(fetch("format2", "hello", false));
    assert_int_equal(cnt, 0);
    offer_transaction("format1", "unknown", "");
    assert_int_equal(fetch("format1", "hello", false), DSDN_E_UNVERIFIED);
    assert_non_null(strstr(error.message, "--unverified"));
    OK(fetch("format1", "hello", true));
    assert_int_equal(cnt, 1);
    client.options.notice = NULL;
}

static void data_comes_by_any_route(void **state)
{
    char elsewhere[64];
    (void)state;
    offer_transaction("format2", "data", "");
    assert_int_equal(fetch("format2", "", false), DSDN_E_NOT_FOUND);
    answer("/raw/", 200, "hello and more");
    assert_int_equal(fetch("format2", "", false), DSDN_E_SIGNATURE);
    answer("/offset", 200, "{\"offset\":\"1004\",\"size\":\"5\"}");
    answer("/chunk/1000 ", 200, "{\"chunk\":\"aGVsbG8\"}")->first_status = 429;
    OK(fetch("format2", "hello", false));

    offer_transaction("format2", "data", "");
    answer("/raw/", 302, "/moved");
    answer("/moved", 200, "hello")->first_status = 503;
    OK(fetch("format2", "hello", false));
    sprintf(elsewhere, "http://localhost%s/moved", strrchr(url, ':'));
    answer("/raw/", 302, elsewhere);
    assert_true(fetch("format2", "", false) && strstr(error.message, "redirects to http"));
    answer("/raw/", 302, "/raw/");
    assert_true(fetch("format2", "", false) && strstr(error.message, "too often"));
    answer("/tx/", 202, "Pending");
    assert_int_equal(fetch("format2", "", false), DSDN_E_INCOMPLETE);
}

static int fetch_item(const char *vector, const char *data, bool with_bundle, bool allow_unverified)
{
    json_t *item = json_object_get(vectors, vector);
    json_object_set_new(item, "bundledIn", json_pack("{ss}", "id", BUNDLE));
    forget_rules();
    answer_json("/graphql", json_pack("{s{sO}}", "data", "transaction", item));
    answer("/raw/", 200, data);
    struct rule *bundle = answer(BUNDLE, with_bundle ? 200 : 404, "");
    assert_true(arweave_decode(arweave_member(vectors, "bundle"), (uint8_t *)bundle->body,
                               sizeof bundle->body, &bundle->len));
    return fetch(vector, data, allow_unverified);
}

static void data_items_are_verified_or_refused(void **state)
{
    (void)state;
    OK(fetch_item("rsa", "item rsa", false, false));
    OK(fetch_item("ed25519", "item ed25519", false, false));
    OK(fetch_item("solana", "item solana", false, false));
    OK(fetch_item("anchored", "item anchored", true, false));
    assert_int_equal(fetch_item("anchored", "item anchored", false, false), DSDN_E_UNVERIFIED);
    assert_int_equal(fetch_item("rsa", "item RSA", true, true), DSDN_E_SIGNATURE);
    assert_int_equal(fetch_item("solana", "item Solana", true, true), DSDN_E_SIGNATURE);
    assert_int_equal(fetch_item("ethereum", "item ethereum", true, false), DSDN_E_UNVERIFIED);
    OK(fetch_item("ethereum", "item ethereum", true, true));
    answer("/graphql", 200, "{\"data\":{\"transaction\":null}}");
    assert_int_equal(fetch("ethereum", "", false), DSDN_E_UNVERIFIED);
    OK(fetch("ethereum", "item ethereum", true));
}

/* ---- export ---- */

static json_t *number_json(const BIGNUM *number)
{
    uint8_t bytes[ARWEAVE_RSA_LEN];
    return arweave_encode((struct dsdn_view){bytes, (size_t)BN_bn2bin(number, bytes)});
}

/* Two published primes save the seconds that a search would take. */
static void write_wallet(void)
{
    BN_CTX *c = BN_CTX_new();
    BN_CTX_start(c);
    BIGNUM *p = BN_get_rfc3526_prime_3072(BN_CTX_get(c)), *q = BN_get_rfc2409_prime_1024(BN_CTX_get(c));
    BIGNUM *n = BN_CTX_get(c), *e = BN_CTX_get(c), *d = BN_CTX_get(c);
    assert_true(BN_mul(n, p, q, c) && BN_sub_word(p, 1) && BN_sub_word(q, 1) && BN_mul(p, p, q, c) &&
                BN_set_word(e, 65537) && BN_mod_inverse(d, e, p, c));
    json_t *jwk = json_pack("{ss so so so}", "kty", "RSA", "n", number_json(n), "e", number_json(e), "d",
                            number_json(d));
    assert_int_equal(json_dump_file(jwk, "wallet", 0), 0);
    json_decref(jwk);
    BN_CTX_end(c);
    BN_CTX_free(c);
}

static struct arweave_export export = {.lock = -1};

/* Begins a new run for a file of two chunks. */
static uint64_t quote(bool pay_again)
{
    arweave_export_free(&export);
    export = (struct arweave_export){.server = &server,
                                     .pay_again = pay_again,
                                     .limit = 109,
                                     .lock = -1,
                                     .files = malloc(sizeof *export.files),
                                     .cnt = 1};
    server.stage.len = ARWEAVE_CHUNK_MAX + 1;
    *export.files = (struct arweave_file){.name = strdup("a"), .data = {0, server.stage.len}};
    OK(arweave_wallet_read(&export.wallet, "wallet", &error));
    OK(arweave_stage_write(&server.stage, 0, (struct dsdn_view){pattern, server.stage.len}, &error));
    OK(arweave_export_quote(&export, &error));
    return (uint64_t) export.price;
}

static void an_export_pays_once(void **state)
{
    char id[ARWEAVE_ID_CAP];
    (void)state;
    write_wallet();
    forget_rules();
    answer("/balance", 200, "5000\n");
    answer("/tx_anchor", 200, BUNDLE);
    answer("/price/262145 ", 200, "100");
    struct rule *post = answer("POST /tx ", 400, "Invalid anchor (last_tx)."),
                *chunk = answer("POST /chunk", 200, "");
    assert_true(quote(false) == 100 && export.budget == 105 && export.balance == 5000);
    answer("/price/", 200, "106");
    assert_true(arweave_export_send(&export, &error) == DSDN_E_INCOMPLETE && !post->hits);

    /* A server that refuses a transaction still has it, so it is replaced only on request. */
    assert_true(quote(false) == 106 && export.budget == 109);
    answer("/price/", 200, "109");
    assert_true(arweave_export_send(&export, &error) && strstr(error.message, "--pay-again"));
    strcpy(id, export.files->id);
    answer("/price/", 200, "108");
    assert_int_equal(quote(false), 109);
    assert_int_equal(arweave_export_send(&export, &error), DSDN_E_IO);
    assert_string_equal(export.files->id, id);

    /* Status 200 alone is no evidence. */
    assert_int_equal(quote(true), 108);
    post->status = 208;
    answer("/status", 200, "<html>")->first_status = 404;
    assert_true(arweave_export_send(&export, &error) == DSDN_E_IO && post->hits == 3 && chunk->hits == 2);
    assert_string_not_equal(export.files->id, id);
    strcpy(id, export.files->id);

    answer("/status", 202, "Pending");
    assert_true(!quote(true) && !export.unpaid_cnt);
    OK(arweave_export_send(&export, &error));
    assert_true(export.files->state == ARWEAVE_ACCEPTED && post->hits == 3 && chunk->hits == 4);

    /* Mined, but without its data. */
    answer("/status", 200, "{\"block_indep_hash\":\"" BUNDLE "\"}");
    answer("POST /chunk", 400, "{\"error\":\"disk_full\"}");
    assert_true(!quote(false) && arweave_export_send(&export, &error) && strstr(error.message, "disk_full"));
    assert_true(export.files->state == ARWEAVE_MINED && post->hits == 3);
    assert_string_equal(export.files->id, id);
    arweave_export_free(&export);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(roots_and_proofs_equal_those_of_arweave_js),
        cmocka_unit_test(amounts_are_exact),
        cmocka_unit_test(a_tag_cannot_add_a_header),
        cmocka_unit_test(any_change_of_a_transaction_is_found),
        cmocka_unit_test(format_1_counts_as_unverified),
        cmocka_unit_test(data_comes_by_any_route),
        cmocka_unit_test(data_items_are_verified_or_refused),
        cmocka_unit_test(an_export_pays_once),
    };
    return cmocka_run_group_tests(tests, start, stop);
}
