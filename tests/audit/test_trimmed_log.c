/* dsdn-replay reads a log whose old history a follower has deleted, and says where it starts. */
#include "tests/support/follow_retention.h"

#include "audit/audit.h"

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
    struct audit_options o = {AUDIT_DEFAULTS, .arguments = {{f.dir.text}, 1}}, verify = o;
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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_verify_and_why)};
    make_chain();
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    net_close(&net);
    return failed;
}
