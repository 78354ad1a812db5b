#include "apps/dsdn/audience.h"

#include "apps/cli/confirm.h"
#include "apps/dsdn/language.h"

#include <string.h>
#include <strings.h>

const struct cli_option audience_options[] = {
    {"public", 0, CLI_FLAG, NULL, AT(is_public),
     .doc = "run on any nodes, and let anybody read the program, its data and its result"},
    {"private", 0, CLI_FLAG, NULL, AT(is_private),
     .doc =
         "encrypt program, data and result, so that only you and the operators of its nodes can read them\n"
         "The nodes are those of operators that the network recommends or that you have accepted, unless you give --on."},
    {"on", 0, CLI_LIST, "OPERATOR", AT(on),
     .doc =
         "run privately with this operator or node, or with `recommended`, `accepted` or `any` ones; repeatable\n"
         "If you give only names, it runs in a rented slot of the first that has one."},
    {"yes", 'y', CLI_FLAG, NULL, AT(yes),
     .doc = "ask about no operator of a private run; only chosen ones get it"},
    {.name = NULL}};

static bool is_chosen(const struct options *o)
{
    return o->is_public || o->is_private || o->local;
}

static int read_options(struct options *o, struct dsdn_error *error)
{
    const char *other = o->local ? "--local" : o->is_private ? "--private" : o->on.cnt ? "--on" : NULL;
    if (o->is_public && other)
        return dsdn_fail(error, DSDN_E_USAGE, "--public and %s contradict each other; give only one", other);
    if (o->local && o->is_private)
        answer_warn("%s", spoken("this run is on this machine, so no node can read it"));
    o->is_private = !o->local && (o->is_private || o->on.cnt);
    return DSDN_OK;
}

/* The answer is a whole word, so that neither Enter nor a habitual `y` publishes anything. */
static int ask(struct options *o, bool can_be_private, struct dsdn_error *error)
{
    char line[64], word[sizeof line] = "";
    if (!cli_can_ask())
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "choose who may read this run: --public (anybody, for good)%s or --local (it stays on this machine)",
            can_be_private ? ", --private (the operators of its nodes)" : "");
    (void)fprintf(stderr, "%s\n", spoken("Who may read the program, its data and its result?"));
    (void)fprintf(stderr, "  public   %s\n", spoken("anybody, and that cannot be undone"));
    if (can_be_private)
        (void)fprintf(stderr, "  private  %s\n",
                      spoken("you, and the operators of the nodes that may run it"));
    (void)fprintf(stderr, "  local    %s\n", spoken("only you: it runs on this machine"));
    (void)fputs(spoken("Type one of these words, or give it as an option: "), stderr);
    if (fgets(line, sizeof line, stdin)) (void)sscanf(line, " %63[-a-zA-Z]", word);
    const char *answer = word + strspn(word, "-");
    o->is_public = strcasecmp(answer, "public") == 0;
    o->is_private = can_be_private && strcasecmp(answer, "private") == 0;
    o->local = strcasecmp(answer, "local") == 0;
    return is_chosen(o) ? DSDN_OK
                        : dsdn_fail(error, DSDN_E_INTERRUPTED,
                                    "nothing was run, because the answer is none of these words");
}

int audience_settle(struct options *o, enum intent_visibility stated, struct dsdn_error *error)
{
    const int rc = read_options(o, error);
    if (rc || is_chosen(o)) return rc;
    o->is_public = stated == INTENT_PUBLIC;
    o->local = stated == INTENT_PRIVATE;
    return is_chosen(o) ? DSDN_OK : ask(o, true, error);
}

int audience_settle_without_private(struct options *o, struct dsdn_error *error)
{
    const int rc = read_options(o, error);
    return rc || is_chosen(o) ? rc : ask(o, false, error);
}
