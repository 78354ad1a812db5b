/* verifier.c: the exported functions.  Logs and proofs go through the same code as in dsdn-replay. */
#include "verifier/verifier.h"
#include "verifier/host.h"

#include "audit/audit.h"
#include "audit/run.h"
#include "audit/verdict/words.h"
#include "log/archive.h"
#include "log/typed.h"
#include "sinks/exec/ledger_module.h"
#include "statemachine/rules.h"

#include <stdlib.h>

enum { ANSWER_MAX = 1 << 16 };

static int start(struct dsdn_error *error)
{
    static bool tested;
    if (tested) return DSDN_OK;
    verifier_use_simd();
    dsdn_rules_use(dsdn_ledger_module_load);
    int rc = dsdn_sign_self_test(error);
    tested = !rc;
    return rc;
}

/* Leaves `hash` alone if the text is empty and may be. */
static int read_hash(const char *what, const char *text, bool optional, uint8_t hash[32], struct dsdn_error *error)
{
    return optional && !*text ? DSDN_OK : dsdn_typed_hex(what, text, strlen(text), hash, 32, error);
}

/* The answer if there is no report.  `file` may be NULL. */
static void answer(int rc, const struct dsdn_error *error, const struct dsdn_file *file)
{
    struct dsdn_text text, *t = &text;
    dsdn_text_init(t, ANSWER_MAX, 0);
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "ok");
    dsdn_text_bool(t, !rc);
    verdict_member(t, rc, error, "valid: the content and the name of the file are those of the object");
    if (file) {
        dsdn_text_member_string(t, "name", file->name);
        dsdn_text_member_string(t, "type", file->type);
        dsdn_text_member_u64(t, "size", file->size);
        dsdn_text_member_hex(t, "sha256", file->hash, 32);
    }
    dsdn_text_key(t, "error");
    if (rc)
        finding_write(t, error);
    else
        dsdn_text_null(t);
    dsdn_text_close(t, '}');
    host_answer(t->bytes, t->len);
    dsdn_text_free(t);
}

/* What a command of dsdn-replay prints becomes the answer. */
struct capture {
    FILE *stream;
    char *json;
    size_t len;
};

static int capture_open(struct capture *c, struct dsdn_error *error)
{
    c->stream = open_memstream(&c->json, &c->len);
    return c->stream ? start(error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
}

static void capture_answer(struct capture *c, int rc, const struct dsdn_error *error)
{
    if (c->stream) fclose(c->stream);
    if (c->len)
        host_answer(c->json, c->len);
    else
        answer(rc, error, NULL);
    free(c->json);
}

/* ---- logs ---- */

static bool has_celestia_proofs(struct dsdn_source *archive)
{
    struct dsdn_buffer buffer = {0};
    struct dsdn_archive_blob blob;
    uint64_t cursor = 0;
    int rc = dsdn_archive_blob_next(archive, &cursor, 1u << DSDN_ARCHIVE_PROOF | 1u << DSDN_ARCHIVE_KEPT_PROOF, &buffer, &blob, NULL);
    dsdn_buffer_free(&buffer);
    return rc == DSDN_OK; /* damage is reported when the whole archive is checked */
}

struct request {
    bool has_genesis;
    uint8_t genesis[32];
    struct picture *picture; /* NULL unless the data of the report page is wanted */
};

static int opened(void *self, struct run *run, struct dsdn_error *error)
{
    const struct request *request = self;
    run->picture = request->picture;
    if (has_celestia_proofs(run->input.source)) run->hooks.caveat = "the archive's Celestia proofs were not checked";
    if (!request->has_genesis || dsdn_equal32(request->genesis, run->input.genesis.hash)) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, run->input.name, DSDN_NO_OFFSET, "the source belongs to another network");
}

static void on_progress(void *self, const struct audit_step *step)
{
    (void)self;
    if (step) host_progress((double)step->done, (double)step->total, (double)step->events);
}

static void verify(const char *name, const char *genesis, const char *root, bool for_page)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct capture out = {0};
    struct request request = {.has_genesis = *genesis, .picture = for_page ? picture_new() : NULL};
    uint8_t unused[32];
    int rc = capture_open(&out, &error);
    if (!rc && for_page && !request.picture) rc = dsdn_fail(&error, DSDN_E_NO_MEMORY, "out of memory");
    if (!rc) rc = read_hash("the genesis hash", genesis, true, request.genesis, &error);
    if (!rc) rc = read_hash("the state root", root, true, unused, &error);
    struct audit_options options = {AUDIT_DEFAULTS, .arguments = {{name}, 1}, .verify = true, .require = "authorised", .json = true, .jobs = 1,
                                    .expect_root = *root ? root : NULL, .out = out.stream, .err = out.stream,
                                    .progress = on_progress};
    if (!rc) rc = replay_hooked(&options, &(struct run_hooks){.self = &request, .opened = opened}, &error);
    picture_free(request.picture);
    capture_answer(&out, rc, &error);
}

void verifier_log(const char *name, const char *genesis, const char *root)
{
    verify(name, genesis, root, false);
}

void verifier_report(const char *name, const char *genesis, const char *root)
{
    verify(name, genesis, root, true);
}

/* ---- proofs and files ---- */

void verifier_proof(const char *name, const char *root)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct capture out = {0};
    uint8_t unused[32];
    int rc = capture_open(&out, &error);
    if (!rc) rc = read_hash("the state root", root, false, unused, &error);
    if (!rc) rc = audit_prove(&(struct audit_options){.check = name, .root = root, .out = out.stream}, &error);
    capture_answer(&out, rc, &error);
}

void verifier_file(const char *name, const char *type, const char *object)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_file file;
    uint8_t hash[32];
    int rc = start(&error);
    if (!rc) rc = read_hash("the object hash", object, false, hash, &error);
    if (!rc) rc = verifier_check_file(name, type, hash, &file, &error);
    answer(rc, &error, rc ? NULL : &file);
}
