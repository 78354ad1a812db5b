/* look.c: one look at a source that grows (input_more in source.h).
 *
 * A log directory is only waited for.  A source on the network is followed again into the directory of
 * --state, which the caller reads.  That is done only if the node has a new block, and, if it is costly, at
 * most a tenth of the time. */
#include "products/audit/derive/celestia.h"
#include "products/audit/heights/kept.h"
#include "products/audit/heights/review.h"
#include "products/audit/derive/votes.h"
#include "net/clock.h"

#include <errno.h>
#include <time.h>

enum { LOG_MS = 200, NETWORK_MS = 1000, PAUSE_MAX_MS = 120000, PAUSE_PER_COST = 9, CHEAP_MS = 250 };

static uint64_t cpu_ms(void)
{
    return (uint64_t)clock() / (CLOCKS_PER_SEC / 1000);
}

static void pause_after(const struct audit_options *options, uint64_t cost_ms)
{
    const uint64_t wanted = cost_ms < CHEAP_MS ? NETWORK_MS : PAUSE_PER_COST * cost_ms;
    for (uint64_t ms = 0; ms < wanted && ms < PAUSE_MAX_MS && !options_stopped(options); ms += NETWORK_MS)
        clock_sleep(NETWORK_MS);
}

static int ask_for_news(const struct input *in, const struct audit_options *options, bool *has_news,
                        struct dsdn_error *error)
{
    struct celestia node;
    uint64_t head = 0;
    int rc = celestia_bind(&node, in->name, options, error);
    if (!rc) rc = celestia_end(&node, &head, error);
    celestia_release(&node);
    *has_news = in->da->complete == DSDN_HEIGHT_NONE || head > in->da->complete;
    return rc;
}

static int read_on(struct input *in, const struct audit_options *options, struct dsdn_error *error)
{
    struct input again;
    int rc = input_open_planned(&again, in->name, options, &in->plan, &(struct input_aids){.kept = in->kept},
                                error);
    if (!rc) rc = review_input(&again, true, error);
    if (!rc && in->da->complete != DSDN_HEIGHT_NONE && again.da->complete < in->da->complete)
        rc = dsdn_fail(error, DSDN_E_AGAIN, "the source has fallen behind height %llu",
                       (unsigned long long)in->da->complete);
    if (!rc && again.da->trust.anchor.kind == ANCHOR_PRIOR)
        again.da->trust.anchor = in->da->trust.anchor; /* the first look has named it */
    if (!rc) *in->da = *again.da;
    if (again.pins.difference.code) in->pins = again.pins;
    for (size_t i = 0; !rc && i < again.conduct.cnt; i++)
        rc = conduct_add(&in->conduct, &again.conduct.list[i], NULL, error);
    if (!rc && in->votes && again.votes) votes_renew(&in->votes, again.votes);
    input_close(&again);
    if (rc) kept_close(in->kept);
    return rc;
}

static int look(struct input *in, const struct audit_options *options, struct dsdn_error *error)
{
    struct audit_options silent = *options; /* the first look has given the warnings */
    bool has_news = true;
    silent.quiet = true;
    silent.err = fopen("/dev/null", "we");
    if (!silent.err) return dsdn_fail_errno(error, errno, "cannot open /dev/null");
    int rc =
        celestia_named(in->name) && !in->unanswered ? ask_for_news(in, &silent, &has_news, error) : DSDN_OK;
    if (!rc && has_news) rc = read_on(in, &silent, error);
    (void)fclose(silent.err);
    return rc;
}

/* IO comes from peers that are away; INCOMPLETE from a node that syncs again or refuses the token. */
bool input_may_recover(int code)
{
    return code == DSDN_E_AGAIN || code == DSDN_E_IO || code == DSDN_E_LOCKED || code == DSDN_E_NO_SPACE ||
           code == DSDN_E_INCOMPLETE;
}

int input_more(struct input *in, const struct audit_options *options, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (in->kind == INPUT_DA)
        pause_after(options, in->look_cost_ms);
    else
        clock_sleep(LOG_MS);
    if (in->kind != INPUT_DA || options_stopped(options)) return DSDN_OK;

    const uint64_t begun_ms = cpu_ms();
    int rc = look(in, options, &why);
    in->look_cost_ms = cpu_ms() - begun_ms;
    if (rc && rc != DSDN_E_INTERRUPTED && !input_may_recover(rc)) return *error = why, rc;
    if (!rc && in->unanswered)
        (void)fprintf(options->err, "dsdn-replay: the %s responding again\n",
                      celestia_named(in->name) ? "Celestia node is" : "peers are");
    if (input_may_recover(rc) && rc != in->unanswered && options->problem)
        options->problem(options->self, &why);
    in->unanswered = rc;
    return DSDN_OK;
}
