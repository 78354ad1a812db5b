#include "views/network/margins.h"

#include "roles/amount.h"
#include "views/amounts.h"

#include <inttypes.h>

enum { TOKEN = 100000000 };

const char *const margin_names[DSDN_FUNCTIONS] = {"ordering", "roots", "fallback", "history", "governance"};
static const char *const attack_names[DSDN_ATTACKS] = {"stop_committee", "stop_roots", "sign_root"};

/* No host says that it has the history, but some do not tell. */
static bool is_unknown(const struct dsdn_margins *m, enum dsdn_function f)
{
    return f == DSDN_HISTORY && m->of[f].spare < 0 && m->of[f].unchecked;
}

static void write_margin(struct dsdn_text *t, const struct dsdn_margin *m, bool lacking)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "members", m->members);
    dsdn_text_member_u64(t, "absent", m->absent);
    dsdn_text_member_u64(t, "unchecked", m->unchecked);
    dsdn_text_member_u64(t, "can_lose", dsdn_whole(m->spare));
    dsdn_text_key(t, "works");
    dsdn_text_bool(t, m->spare >= 0);
    dsdn_text_key(t, "lacking");
    dsdn_text_bool(t, lacking);
    dsdn_text_close(t, '}');
}

void margins_write(struct dsdn_text *t, const struct dsdn_margins *m)
{
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "redundant");
    dsdn_text_bool(t, m->is_redundant);
    for (enum dsdn_function f = 0; f < DSDN_FUNCTIONS; f++) {
        dsdn_text_key(t, margin_names[f]);
        if (m->of[f].members && !is_unknown(m, f))
            write_margin(t, &m->of[f], dsdn_margin_lacks(m, f));
        else
            dsdn_text_null(t);
    }
    for (enum dsdn_attack a = 0; a < DSDN_ATTACKS; a++) {
        if (m->prices.least[a] != DSDN_NO_STAKE) {
            dsdn_text_member_decimal(t, attack_names[a], m->prices.least[a]);
        } else {
            dsdn_text_key(t, attack_names[a]);
            dsdn_text_null(t);
        }
    }
    dsdn_text_member_decimal(t, "supply", m->prices.supply);
    dsdn_text_key(t, "cheap");
    dsdn_text_bool(t, m->prices.is_cheap);
    dsdn_text_close(t, '}');
}

static void put_family(struct dsdn_text *t, const char *name, const char *help)
{
    dsdn_text_format(t, "# TYPE dsdn_%s gauge\n# HELP dsdn_%s %s\n", name, name, help);
}

void margins_metrics(struct dsdn_text *t, const struct dsdn_margins *m)
{
    put_family(t, "margin", "hosts or keys that this function can still lose; -1 if it has stopped");
    for (enum dsdn_function f = 0; f < DSDN_FUNCTIONS; f++)
        if (m->of[f].members && !is_unknown(m, f))
            dsdn_text_format(t, "dsdn_margin{function=\"%s\"} %d\n", margin_names[f], m->of[f].spare);
    put_family(t, "margin_lacking", "1 if the margin is smaller than this network is meant to have");
    for (enum dsdn_function f = 0; f < DSDN_FUNCTIONS; f++)
        dsdn_text_format(t, "dsdn_margin_lacking{function=\"%s\"} %d\n", margin_names[f],
                         dsdn_margin_lacks(m, f));
    put_family(t, "least_stake", "base units with which an outsider could do this");
    for (enum dsdn_attack a = 0; a < DSDN_ATTACKS; a++)
        if (m->prices.least[a] != DSDN_NO_STAKE)
            dsdn_text_format(t, "dsdn_least_stake{to=\"%s\"} %" PRIu64 "\n", attack_names[a],
                             m->prices.least[a]);
    put_family(t, "least_stake_cheap", "1 if one of those stakes is under 2 % of the supply");
    dsdn_text_format(t, "dsdn_least_stake_cheap %d\n", m->prices.is_cheap);
}

static void print_margin(FILE *out, const struct dsdn_margin *m, bool of_keys)
{
    const char *member = of_keys ? "key" : "host";
    if (!m->members) {
        fputs("none\n", out);
        return;
    }
    if (m->spare < 0 && of_keys && m->absent)
        fputs("too many keys are on absent hosts", out);
    else if (m->spare < 0)
        fprintf(out, "too few %ss are left", member);
    else if (!m->spare)
        fprintf(out, "can lose no %s", member);
    else
        fprintf(out, "can lose %d more %s%s", m->spare, member, m->spare == 1 ? "" : "s");
    fprintf(out, " (%u in all", m->members);
    if (m->absent) fprintf(out, ", %u absent", m->absent);
    if (m->unchecked) fprintf(out, ", %u not checked", m->unchecked);
    fputs(")\n", out);
}

void margins_print(FILE *out, const struct dsdn_margins *m)
{
    char percent[AMOUNT_TEXT_LEN];
    const char *title = "least stake";
    for (enum dsdn_function f = 0; f < DSDN_FUNCTIONS; f++) {
        fprintf(out, "%-13s ", margin_names[f]);
        if (is_unknown(m, f))
            fprintf(out, "unknown (%u in all, %u not checked)\n", m->of[f].members, m->of[f].unchecked);
        else
            print_margin(out, &m->of[f], f == DSDN_GOVERNANCE);
    }
    for (enum dsdn_attack a = 0; a < DSDN_ATTACKS; a++) {
        uint64_t units = m->prices.least[a];
        if (units == DSDN_NO_STAKE) continue;
        fprintf(out, "%-13s %" PRIu64 " tokens (%s%% of the supply) could %s\n", title, units / TOKEN,
                decimal_text(dsdn_mul_div(units, 100000, m->prices.supply), 3, 0, percent),
                dsdn_attack_words(a));
        title = "";
    }
    if (*title) fprintf(out, "%-13s no stake could stop the committee or roots\n", title);
}
