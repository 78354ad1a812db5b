#include "products/audit/tell/recheck.h"

#include "products/audit/check/run.h"
#include "products/audit/tell/shell_line.h"
#include "log/typed.h"
#include "views/ledger_rules.h"

#include <inttypes.h>

enum { NAME_LEN_MAX = RECHECK_WORD_CAP - 80 };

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
    char word[RECHECK_WORD_CAP] = "LOG";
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
    char word[RECHECK_WORD_CAP], identity[65] = "";
    const struct dsdn_catalogue *given = catalogue_given();
    if (!given) return;
    if (given->rules && !dsdn_zero32(given->rules->stands_for))
        dsdn_hex_encode(given->rules->stands_for, 32, identity);
    (void)snprintf(word, sizeof word, "%s%s%s", file_name(catalogue_module(given)->path),
                   *identity ? "@" : "", identity);
    add_option(l, "--catalogue", word);
}

/* A last header that rests on an expired one must not become a trusted one. */
const char *recheck_header(const struct run *run, char out[RECHECK_WORD_CAP])
{
    char hash[65];
    const struct da_facts *da = run->input.da;
    const char *given = run->options->trusted_header;
    if (!run_proved(run) || !proven_is_anchored(da) || !proven_is_vouched(da) || dsdn_zero32(da->hash) ||
        (given && run->verdict.pins.results[PIN_HEADER] != PIN_AGREES))
        return given;
    dsdn_hex_encode(da->hash, 32, hash);
    (void)snprintf(out, RECHECK_WORD_CAP, "%" PRIu64 ":%s", da->complete, hash);
    return out;
}

/* An audit up to a batch would end when that is final, and so miss evidence that was published later. */
const char *recheck_end(const struct run *run, char out[RECHECK_WORD_CAP])
{
    const struct input *in = &run->input;
    if (run->options->to || run->verdict.log.code || !run->done.next) return run->options->to;
    if (run_proved(run) && run->done.next == in->da->next)
        (void)snprintf(out, RECHECK_WORD_CAP, "height:%" PRIu64, in->da->complete);
    else
        (void)snprintf(out, RECHECK_WORD_CAP, "seq:%" PRIu64, run->done.next - 1);
    return out;
}

const char *recheck_command(const struct run *run, char out[RECHECK_MAX])
{
    const struct audit_options *o = run->options;
    const bool is_valid = !run->verdict.log.code && run->has_roots;
    const bool keeps_header = !is_remote(&run->input) && !o->witness.cnt;
    struct shell_line line = {out, 0, RECHECK_MAX}, *l = &line;
    char word[RECHECK_WORD_CAP], root[65];
    shell_line_add(l, "dsdn-replay");
    add_source(l, run);
    add_option(l, "--genesis", file_name(o->genesis));
    add_option(l, "--reading-key", file_name(o->reading_key));
    add_catalogue(l);
    add_option(l, "--trusted-header", keeps_header ? o->trusted_header : recheck_header(run, word));
    if (o->witness.cnt && !is_valid) add_option(l, "--witness", "URL");
    add_option(l, "--trusted-state", file_name(o->trusted_state));
    add_option(l, "--trusted-validators", o->trusted_validators);
    add_option(l, "--cosigners", file_name(o->cosigners));
    add_option(l, "--cosignatures", file_name(o->cosignatures));
    add_option(l, "--known", file_name(o->known));
    add_option(l, "--rules", file_name(o->rules));
    for (uint32_t i = 0; i < o->trust_approver.cnt; i++)
        add_option(l, "--trust-approver", o->trust_approver.items[i]);
    add_option(l, "--preconfirmation", file_name(o->preconfirmation));
    if (o->allow_rejected) shell_line_add(l, "--allow-rejected");
    add_option(l, "--require", o->require);
    add_option(l, "--from", o->from && !is_lasting_name(o->from) ? "checkpoint:FILE" : o->from);
    add_option(l, "--to", recheck_end(run, word));
    dsdn_hex_encode(run->roots.state, 32, root);
    add_option(l, "--expect-root", is_valid ? root : o->expect_root);
    return shell_line_end(l);
}
