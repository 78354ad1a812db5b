#include "audit/tell/recheck.h"

#include "audit/check/run.h"
#include "audit/tell/shell_line.h"
#include "log/typed.h"
#include "views/ledger_rules.h"

#include <inttypes.h>

enum { NAME_LEN_MAX = 512, WORD_CAP = NAME_LEN_MAX + 80 };

static bool is_lasting_name(const char *name)
{
    char shown[NAME_LEN_MAX + 1];
    (void)snprintf(shown, sizeof shown, "%s", name);
    shown[dsdn_shown(shown, strlen(shown))] = 0;
    const bool is_pipe = strcmp(name, "-") == 0 || strstr(name, "/fd/") || strstr(name, "/stdin");
    return strcmp(shown, name) == 0 && !is_pipe && !strstr(name, "://");
}

static void add_option(struct shell_line *l, const char *option, const char *value)
{
    if (!value) return;
    shell_line_add(l, option);
    shell_line_add(l, value);
}

static const char *file_name(const char *name)
{
    return !name || is_lasting_name(name) ? name : "FILE";
}

static bool is_remote(const struct input *in)
{
    return in->kind == INPUT_DA && !is_directory(in->name);
}

static void add_source(struct shell_line *l, const struct run *run)
{
    char word[WORD_CAP] = "LOG";
    const char *name = run->options->arguments.items[0];
    if (is_lasting_name(name) && !is_remote(&run->input))
        (void)snprintf(word, sizeof word, "%s%s", *name == '-' ? "./" : "", name);
    add_option(l, "--verify", word);
    for (size_t i = 0; i < run->options->mirror.cnt; i++) {
        const char *mirror = run->options->mirror.items[i];
        add_option(l, "--mirror", is_lasting_name(mirror) ? mirror : "URL");
    }
}

static void add_catalogue(struct shell_line *l)
{
    char word[WORD_CAP], identity[65] = "";
    const struct dsdn_catalogue *given = catalogue_given();
    if (!given) return;
    if (given->rules && !dsdn_zero32(given->rules->stands_for))
        dsdn_hex_encode(given->rules->stands_for, 32, identity);
    (void)snprintf(word, sizeof word, "%s%s%s", file_name(catalogue_module(given)->path),
                   *identity ? "@" : "", identity);
    add_option(l, "--catalogue", word);
}

/* A last header that rests on an expired one must not become a trusted one. */
static void add_header(struct shell_line *l, const struct run *run)
{
    char word[WORD_CAP], hash[65];
    const struct da_facts *da = run->input.da;
    const char *header = run->options->trusted_header;
    if (is_remote(&run->input) && run_proved(run) && proven_is_anchored(da) && proven_is_vouched(da) &&
        !dsdn_zero32(da->hash)) {
        dsdn_hex_encode(da->hash, 32, hash);
        (void)snprintf(word, sizeof word, "%" PRIu64 ":%s", da->complete, hash);
        header = word;
    }
    add_option(l, "--trusted-header", header);
}

static void add_start(struct shell_line *l, const struct run *run)
{
    char word[WORD_CAP];
    if (run->from.kind == PLACE_CHECKPOINT)
        (void)snprintf(word, sizeof word, "checkpoint:%s", file_name(run->from.path));
    else if (run->options->from && run->done.first && audited_batches(&run->done))
        (void)snprintf(word, sizeof word, "seq:%" PRIu64, run->done.first);
    else
        return;
    add_option(l, "--from", word);
}

/* An audit up to a batch ends when that is final.  It would read beyond a height that was asked for, and miss
 * evidence that was published later. */
static bool must_end_at_height(const struct run *run)
{
    const struct input *in = &run->input;
    struct place to;
    if (!run_proved(run) || in->da->closed_end || run->done.next != in->da->next)
        return false;
    if (!options_place("to", run->options->to, PLACES_TO, &to, NULL) && to.kind == PLACE_HEIGHT) return true;
    return in->conduct.cnt && run->done.next == in->da->settled;
}

/* After a fault it asks what the run was asked, to meet that fault again.  Nor may the run's own root vouch
 * for batches that it left unverified. */
static void add_end(struct shell_line *l, const struct run *run)
{
    char last[32], root[65];
    const int status = dsdn_error_exit(run->verdict.log.code);
    const bool has_result = run->whole && run->has_roots && run->done.next && (status == 0 || status == 6);
    if (must_end_at_height(run))
        (void)snprintf(last, sizeof last, "height:%" PRIu64, run->input.da->complete);
    else
        (void)snprintf(last, sizeof last, "seq:%" PRIu64, run->done.next - 1);
    dsdn_hex_encode(run->roots.state, 32, root);
    add_option(l, "--to", has_result ? last : run->options->to);
    add_option(l, "--expect-root", has_result && !run->verdict.gaps.cnt ? root : run->options->expect_root);
}

const char *recheck_command(const struct run *run, char out[RECHECK_MAX])
{
    const struct audit_options *o = run->options;
    struct shell_line line = {out, 0, RECHECK_MAX}, *l = &line;
    shell_line_add(l, "dsdn-replay");
    add_source(l, run);
    add_option(l, "--genesis", file_name(o->genesis));
    add_catalogue(l);
    add_header(l, run);
    add_option(l, "--trusted-state", file_name(o->trusted_state));
    add_option(l, "--trusted-validators", o->trusted_validators);
    add_option(l, "--cosigners", file_name(o->cosigners));
    add_option(l, "--cosignatures", file_name(o->cosignatures));
    add_option(l, "--known", file_name(o->known));
    add_option(l, "--require", o->require);
    add_start(l, run);
    add_end(l, run);
    return shell_line_end(l);
}
