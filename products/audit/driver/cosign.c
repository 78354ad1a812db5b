/* cosign.c: what a run has to do with cosignatures: it may require some, and `cosign` adds one. */
#include "products/audit/check/run.h"

#include "products/audit/decide/words.h"
#include "products/audit/tell/conclusion.h"
#include "log/key_file.h"

#include <sys/stat.h>

/* Not even --force may replace what is read: a key cannot be made again. */
static int check_output(const struct audit_options *o, struct dsdn_error *error)
{
    const char *const inputs[] = {o->key, o->arguments.items[0], o->genesis, o->token_file, o->rules};
    struct stat out, in;
    bool exists = !output_is_standard(o->output) && stat(o->output, &out) == 0 && S_ISREG(out.st_mode);
    for (size_t i = 0; exists && i < sizeof inputs / sizeof *inputs; i++)
        if (inputs[i] && stat(inputs[i], &in) == 0 && in.st_dev == out.st_dev && in.st_ino == out.st_ino)
            return dsdn_fail(error, DSDN_E_USAGE, "-o would replace %.200s, which cosign reads; name a new file for the cosignature",
                             inputs[i]);
    return output_taken(o->output, o->force, error);
}

int cosign_prepare(struct run *run, struct dsdn_error *error)
{
    const struct audit_options *o = run->options;
    int rc = cosigners_load(o, &run->cosigners, error);
    if (rc || !run->signature_out) return rc;
    if (!o->key || !o->output) return dsdn_fail(error, DSDN_E_USAGE, "cosign requires --key FILE and -o FILE");
    rc = check_output(o, error);
    return rc ? rc : dsdn_key_file_load(o->key, &run->signer, error);
}

void cosign_require(struct run *run)
{
    struct cosigners *c = run->cosigners;
    const struct session *s = &run->session;
    const bool is_place = run->opening.is_place && run->input.pins.results[PIN_CHECKPOINT] == PIN_AGREES;
    const uint64_t begin = is_place ? run->opening.next : s->begin;
    const uint8_t *genesis = run->input.genesis.hash;
    int rc = cosigners_check(c, genesis, run->done.next - 1, run->roots.state, &run->cosigned);
    /* The first state will do instead, unless a cosigner contradicts what this run made of it. */
    if (rc == DSDN_E_UNVERIFIED && begin)
        rc = cosigners_check(c, genesis, begin - 1, is_place ? run->opening.root : s->root, &run->cosigned);
    run->cosigned.code = rc;
    run->cosigners_checked = true;
}

/* A cosignature does not say where the run started, so only a run that took no state on trust may give one. */
int cosign_from_genesis(const struct run *run, struct dsdn_error *error)
{
    const struct da_facts *da = run->input.da;
    bool later_height = run_proved(run) && da->start > da->da_start;
    if (!later_height && !run->input.source->first && !run->options->from && !run->options->resume) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "nothing was signed: cosign requires a log that starts at the genesis");
}

/* The signed line has no room for the verdict's limits, so they follow it as comments. */
static int write_file(const struct run *run, const struct cosignature *c, struct dsdn_error *error)
{
    enum { FILE_MAX = 1 << 16 };
    char line[COSIGNATURE_LINE_MAX];
    struct dsdn_text text;
    struct output out;
    dsdn_text_init(&text, FILE_MAX, 0);
    dsdn_text_put(&text, line, cosignature_format(c, line));
    if (conclusion_is_qualified(run) || run->changes.cnt) {
        dsdn_text_put(&text, "# ", 2);
        conclusion_notes(run, "\n# ", &text);
        dsdn_text_put(&text, "\n", 1);
    }
    int rc = dsdn_text_status(&text, error);
    if (!rc) rc = output_open(&out, run->signature_out, run->options->output, run->options->force, error);
    if (!rc) rc = output_close(&out, output_write(&out, text.bytes, text.len, error), error);
    dsdn_text_free(&text);
    return rc;
}

int cosign_write(struct run *run, struct dsdn_error *error)
{
    const struct audit_options *o = run->options;
    struct cosignature c = {.sequence = run->done.next - 1, .assurance = run->verdict.assurance};
    memcpy(c.genesis, run->input.genesis.hash, 32);
    memcpy(c.root, run->roots.state, 32);
    cosignature_sign(&c, &run->signer);
    int rc = write_file(run, &c, error);
    if (rc || o->quiet || output_is_standard(o->output)) return rc;
    fprintf(o->err, "%s: signed the state after batch %llu with the key %s\n", o->output, (unsigned long long)c.sequence, HEX(c.key));
    return DSDN_OK;
}
