/* dsdn-replay reads a log whose old history a follower has deleted, and says where it starts. */
#include "tests/support/follow_retention.h"

#include "products/audit/audit.h"
#include "views/catalogues.h"
#include "views/modules/saved_state.h"

static void prints(int (*command)(const struct audit_options *, struct dsdn_error *), struct audit_options o, int code,
                   const char *part)
{
    char *text = NULL;
    size_t len = 0;
    o.out = o.err = open_memstream(&text, &len);
    int rc = command(&o, &error);
    if (rc) fputs(error.message, o.out);
    fclose(o.out);
    if (rc != code || !strstr(text, part)) fail_msg("expected %d and \"%s\", got %d and:\n%s", code, part, rc, text);
    free(text);
}

static void test_verify_and_why(void **state)
{
    struct fol f;
    char key[65];
    (void)state;
    open_with(&f, retention);
    need(turn(&f, LAST));
    assert_int_equal(first_of(&f), 84);
    fol_stop(&f);
    struct audit_options o = {AUDIT_DEFAULTS, .arguments = {{f.dir.text}, 1}, .require = "authorised"}, verify = o;
    verify.verify = true;
    prints(audit_replay, verify, DSDN_OK, "valid: batches 84 to 109");
    o.event = "90.0.0";
    prints(audit_why, o, DSDN_OK, "ObjectDeclared");
    o.event = "10.0.0";
    prints(audit_why, o, DSDN_E_NOT_FOUND, "starts at batch 84");
    o.event = NULL;
    o.table = "head";
    o.key = "0";
    prints(audit_why, o, DSDN_OK, "\"first_seq\":\"84\"");
    o.format = "story";
    prints(audit_why, o, DSDN_OK, "The log starts at batch 84");
    o.table = "node";
    dsdn_hex_encode(net.user[0].public_key, 32, key);
    o.key = key;
    prints(audit_why, o, DSDN_E_NOT_FOUND, "since batch 84");
    fol_close(&f);
}

/* Returns the batch at which a reader begins.  `warning` gets what it warns of. */
static uint64_t start_of(const char *dir, char warning[512])
{
    struct dsdn_store *store;
    struct dsdn_engine *engine;
    struct dsdn_checkpoint_info info;
    char path[DSDN_CHECKPOINT_PATH];
    need(dsdn_store_open(dir, NULL, &store, NULL, &error));
    FILE *warnings = fmemopen(warning, 512, "w+");
    saved_state_warn_on(warnings);
    int rc = saved_state_nearest(catalogue_default(), &(struct dsdn_checkpoint_options){.skip_verify = true}, store, dir, UINT64_MAX, &engine, &info, path);
    saved_state_warn_on(NULL);
    fclose(warnings);
    assert_int_equal(rc, DSDN_OK);
    dsdn_engine_free(engine);
    dsdn_store_close(store);
    return info.sequence;
}

static void another_module_uses_only_the_first_checkpoint(void **state)
{
    struct catalogue_module module = {.path = "rules.so", .hash = {1}};
    const struct catalogue_entry built_in = catalogues[0];
    char warning[512];
    struct fol f;
    (void)state;
    open_with(&f, retention);
    need(turn(&f, LAST));
    fol_stop(&f);
    catalogue_add(&(struct catalogue_entry){.catalogue = built_in.catalogue, .profile = "", .module = &module});
    need(saved_state_claim(built_in.catalogue, f.dir.text, &error));
    assert_true(start_of(f.dir.text, warning) > 84);
    assert_string_equal(warning, "");
    module.hash[0]++;
    assert_int_equal(start_of(f.dir.text, warning), 84);
    assert_non_null(strstr(warning, "another module than rules.so"));
    catalogue_add(&built_in);
    fol_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_verify_and_why), cmocka_unit_test(another_module_uses_only_the_first_checkpoint)};
    make_chain();
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    net_close(&net);
    return failed;
}
