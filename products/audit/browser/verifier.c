/* verifier.c: answers to the host, and the check of a proof. */
#include "products/audit/browser/verifier.h"
#include "products/audit/browser/host.h"

#include "products/audit/audit.h"
#include "products/audit/check/run.h"
#include "products/audit/decide/words.h"
#include "log/typed.h"
#include "products/ledger/module/ledger_module.h"
#include "statemachine/rules.h"

#include <stdlib.h>

enum { ANSWER_MAX = 1 << 16 };

int verifier_start(struct dsdn_error *error)
{
    static bool tested;
    if (tested) return DSDN_OK;
    verifier_use_simd();
    dsdn_rules_use(dsdn_ledger_module_load);
    int rc = dsdn_sign_self_test(error);
    tested = !rc;
    return rc;
}

int verifier_read_hash(const char *what, const char *text, uint8_t hash[32], struct dsdn_error *error)
{
    return dsdn_typed_hex(what, text, strlen(text), hash, 32, error);
}

void answer_describe(int rc, const struct dsdn_error *error, answer_members *members, const void *subject)
{
    struct dsdn_text text, *t = &text;
    dsdn_text_init(t, ANSWER_MAX, 0);
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "ok");
    dsdn_text_bool(t, !rc);
    verdict_member(t, rc, error, "valid: the content and the name of the file are those of the object");
    if (members) members(t, subject);
    dsdn_text_key(t, "error");
    if (rc)
        finding_write(t, error);
    else
        dsdn_text_null(t);
    dsdn_text_close(t, '}');
    host_answer(dsdn_error_exit(rc), t->bytes, t->len);
    dsdn_text_free(t);
}

int answer_open(struct answer *a, struct dsdn_error *error)
{
    a->stream = open_memstream(&a->bytes, &a->len);
    return a->stream ? verifier_start(error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
}

void answer_give(struct answer *a, int rc, const struct dsdn_error *error)
{
    if (a->stream) (void)fclose(a->stream);
    if (a->len || a->is_text)
        host_answer(dsdn_error_exit(rc), a->bytes, a->len);
    else
        answer_describe(rc, error, NULL, NULL);
    free(a->bytes);
}

void verifier_proof(const char *name, const char *root)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct answer out = {0};
    uint8_t unused[32];
    int rc = answer_open(&out, &error);
    if (!rc) rc = verifier_read_hash("the state root", root, unused, &error);
    if (!rc) rc = audit_prove(&(struct audit_options){.check = name, .root = root, .out = out.stream}, &error);
    answer_give(&out, rc, &error);
}
