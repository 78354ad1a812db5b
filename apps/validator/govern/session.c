/* session.c: opens the client, and signs and submits one event. */
#include "apps/validator/govern/private.h"

#include "apps/cli/confirm.h"
#include "client/events.h"
#include "client/money/fee.h"
#include "log/key_file.h"
#include "log/private_dir.h"
#include "log/typed.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/gas/queries.h"
#include "sinks/output/output.h"
#include "sinks/publish/signing_request.h"
#include "views/address.h"
#include "views/client/preview.h"
#include "views/words/reasons.h"

#include <errno.h>
#include <stdlib.h>

enum { ATTEMPTS = 4, NONCE_LEAD = 8 };

static void on_notice(void *self, enum dsdn_notice_level level, const char *text)
{
    (void)self, (void)level;
    (void)fprintf(stderr, "%s\n", text);
}

static int choose_home(struct govern *g, enum agent_use use, struct dsdn_error *error)
{
    const struct govern_options *o = g->options;
    const char *user = getenv("HOME");
    if (o->home) (void)snprintf(g->home, sizeof g->home, "%s", o->home);
    int rc = o->home               ? DSDN_OK
             : o->network->genesis ? client_path(o->network->data, "client", g->home, error)
                                   : client_path(user ? user : ".", ".dsdn", g->home, error);
    if (rc || !o->network->genesis) return rc;
    if (!o->network->coordinator || !o->network->da)
        return dsdn_fail(error, DSDN_E_USAGE, "--genesis needs --da and --coordinator; without it, the network is that of `dsdn init`");
    if (!o->key && use != AGENT_READS) return dsdn_fail(error, DSDN_E_USAGE, "--key is missing");
    if (!o->home) rc = dsdn_private_dir_make(o->network->data, error);
    if (!rc) rc = dsdn_private_dir_make(g->home, error);
    char unused[65];
    return rc || o->key ? rc : client_make_key(g->home, unused, error); /* a client needs a key even to read */
}

int govern_open(struct govern *g, const struct govern_options *o, enum agent_use use, struct dsdn_error *error)
{
    *g = (struct govern){.options = o};
    const struct host_options *n = o->network;
    char hash[65], pin[96];
    dsdn_hex_encode(n->pin_hash, 32, hash);
    (void)snprintf(pin, sizeof pin, "%" PRIu64 ":%s", n->pin_height, hash);
    const struct dsdn_options options = {.struct_size = sizeof options,
                                         .home = g->home,
                                         .key_file = o->key,
                                         .genesis_file = n->genesis,
                                         .coordinator = n->coordinator,
                                         .da = n->da,
                                         .token_file = n->token_file,
                                         .trusted_header = n->pin_height ? pin : NULL,
                                         .trusted_state = n->trusted,
                                         .full = true,
                                         .use_environment = true,
                                         .notice = on_notice};
    int rc = choose_home(g, use, error);
    if (!rc) rc = dsdn_open(&options, &g->client, error);
    return rc ? rc : agent_begin(g->client, use, error);
}

int govern_close(struct govern *g, int rc)
{
    if (g->has_entrant) dsdn_sign_wipe(&g->entrant);
    dsdn_close(g->client);
    return rc;
}

int govern_needs_votes(const struct govern *g, struct dsdn_error *error)
{
    const struct dsdn_state *s = govern_state(g);
    if (dsdn_state_v4(s) && dsdn_head(s)->feature_level >= 1) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "this network has no proposals: they need protocol 4.0.0 and feature level 1");
}

bool govern_number(const char *text, uint64_t *number)
{
    char *end;
    errno = 0;
    *number = strtoull(text, &end, 10);
    return *text >= '0' && *text <= '9' && !*end && !errno;
}

int govern_find(const struct govern *g, const char *number, const struct dsdn_row_proposal **proposal, struct dsdn_error *error)
{
    uint64_t n;
    if (!govern_number(number, &n)) return dsdn_fail(error, DSDN_E_USAGE, "\"%.40s\" is not the number of a proposal", number);
    *proposal = dsdn_proposal_of(govern_state(g), n);
    if (*proposal) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "there is no proposal %" PRIu64 "; `dsdn-validator proposals` lists them", n);
}

int govern_refused(dsdn_outcome outcome, struct dsdn_error *error)
{
    if (!outcome) return DSDN_OK;
    struct reason why = reason_of(outcome);
    return dsdn_fail(error, DSDN_E_AUTHORITY, "the log would reject this, so nothing was signed: %s: %s", why.code, why.meaning);
}

const char *govern_amount(const struct govern *g, uint64_t units, char out[AMOUNT_TEXT_LEN])
{
    struct usd_rate rate = usd_rate_of(govern_state(g), agent_now(g->client));
    return amount_text(rate.source == DSDN_PRICE_FRESH ? rate : (struct usd_rate){0, DSDN_PRICE_NONE}, units, out);
}

int govern_print(struct dsdn_text *t, struct dsdn_error *error)
{
    int rc = dsdn_text_status(t, error);
    if (!rc && t->len && (fwrite(t->bytes, 1, t->len, stdout) != t->len || fflush(stdout)))
        rc = dsdn_fail_errno(error, errno, "cannot write to standard output");
    dsdn_text_free(t);
    return rc;
}

/* ---- approvals of further founders ---- */

bool govern_list_add(struct govern_list *list, const char *item)
{
    if (list->cnt == GOVERN_FOUNDERS_MAX) return false;
    list->items[list->cnt++] = item;
    return true;
}

struct founders {
    struct dsdn_sign_key keys[GOVERN_FOUNDERS_MAX]; /* of --with */
    uint32_t key_cnt;
    struct signers signers; /* the others are those of --with and --approver */
};

static int read_request_signers(const struct govern *g, struct signers *signers, struct dsdn_error *error)
{
    const struct govern_options *o = g->options;
    const struct dsdn_state *s = govern_state(g);
    if (o->output || o->with.cnt || o->direct)
        return dsdn_fail(error, DSDN_E_USAGE, "--request neither signs nor submits; leave out -o, --with and --direct");
    if (o->approvers.cnt ? o->approvers.cnt >= dsdn_head(s)->founder_m : g->has_default_signers)
        return decision_choose_signers(s, o->approvers.items, o->approvers.cnt, signers, error);
    govern_tell_founders(s);
    return dsdn_fail(error, DSDN_E_USAGE, "%u of these founders must agree: name each with --approver KEY", dsdn_head(s)->founder_m);
}

static int read_founders(const struct govern *g, struct founders *f, struct dsdn_error *error)
{
    const struct govern_options *o = g->options;
    const struct dsdn_state *s = govern_state(g);
    struct signers *signers = &f->signers;
    int rc = DSDN_OK;
    if (o->request) return read_request_signers(g, signers, error);
    if (o->with.cnt + o->approvers.cnt > GOVERN_FOUNDERS_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "an event has room for %d further founders", GOVERN_FOUNDERS_MAX);
    for (; !rc && f->key_cnt < o->with.cnt; f->key_cnt++) {
        rc = dsdn_key_file_load(o->with.items[f->key_cnt], &f->keys[f->key_cnt], error);
        memcpy(signers->others[signers->cnt++], f->keys[f->key_cnt].public_key, 32);
    }
    for (uint32_t i = 0; !rc && i < o->approvers.cnt; i++)
        rc = address_parse("--approver", o->approvers.items[i], signers->others[signers->cnt++], error);
    if (!rc) rc = decision_check_signers(s, signers, error);
    if (rc) return rc;
    if (o->approvers.cnt && !o->output) return dsdn_fail(error, DSDN_E_USAGE, "--approver needs -o FILE for the draft that they will sign");
    if (signers->cnt + 1 >= dsdn_head(s)->founder_m) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "%u founders must agree: name the others with --with KEY_FILE, or write a --request FILE for them",
                     dsdn_head(s)->founder_m);
}

/* ---- submitting ---- */

static void tell_cost(const struct govern *g, const struct report *r, const struct dsdn_draft *draft)
{
    const struct dsdn_draft_event *e = draft->events;
    struct preview p = {.gas = client_fee_bound(g->client, e->event, e->len, draft->event_cnt)};
    bool is_duty = dsdn_catalogue.reducers[e->event].duty != DSDN_GAS_DUTY_NONE;
    if (g->options->direct) {
        govern_tell("route", "forced inclusion, for Celestia's fee and at most direct_fee");
        p = (struct preview){.fee = dsdn_whole(DSDN_SETTING(r->state, direct_fee))};
    } else if (p.gas && is_duty && dsdn_gas_exempt(r->state, r->user, r->now_ms, 0)) {
        govern_tell("gas", "the key's free allowance covers it");
        p.gas = 0;
    }
    p.before = dsdn_chain_spendable(r->state, r->user, r->now_ms);
    p.after = dsdn_capped_sub(p.before, g->spent + p.fee + p.gas);
    report_cost(r, &p);
}

static void approve(struct govern *g, struct dsdn_draft *draft, const struct founders *f, uint64_t lead)
{
    draft->nonce = agent_next(g->client, draft->author) + lead;
    for (uint32_t i = 0; i < f->key_cnt; i++) dsdn_draft_approve(draft, &f->keys[i]);
    if (g->has_entrant) dsdn_draft_approve(draft, &g->entrant);
}

static int write_draft(const struct govern *g, const struct dsdn_draft *draft, struct dsdn_error *error)
{
    struct dsdn_text t;
    dsdn_text_init(&t, DSDN_DRAFT_TEXT_MAX, 2);
    dsdn_draft_write(draft, &t);
    int rc = dsdn_text_status(&t, error);
    if (!rc) rc = dsdn_output_write_file(g->options->output, (const uint8_t *)t.bytes, t.len, error);
    dsdn_text_free(&t);
    if (!rc) govern_tell("next", "each --approver runs `dsdn approve`, and then you run `dsdn send%s`", g->options->direct ? " --direct" : "");
    return rc;
}

static int write_request(const struct govern *g, const struct dsdn_draft *draft, const struct signers *signers, struct dsdn_error *error)
{
    const char *path = g->options->request;
    char hex[65];
    int rc = g->is_height_open ? decision_write_request(g->client, draft, path, error)
                               : signing_request_create(path, &g->client->follower.genesis, draft, error);
    if (rc) return rc;
    if (g->is_height_open) govern_tell("valid", "for %d days; it takes effect soon after it is sent", DECISION_DAYS);
    for (uint32_t i = 0; i <= signers->cnt; i++) {
        dsdn_hex_encode(i < signers->cnt ? signers->others[i] : signers->author, 32, hex);
        govern_tell("signer", "%s", hex);
    }
    govern_tell("next", "each signer runs `dsdn approve` on the file, %.16s last; then anybody runs `dsdn send`", hex);
    return DSDN_OK;
}

/* A running validator signs with the same key, and its transaction can take the nonce first.  Later attempts skip the
 * nonces that it will use next, although a coordinator then waits two seconds for the gap to be filled. */
static int send_draft(struct govern *g, struct dsdn_draft *draft, const struct founders *f, struct dsdn_error *error)
{
    if (g->options->direct) {
        approve(g, draft, f, NONCE_LEAD);
        return client_send_direct(g->client, draft, error);
    }
    for (int attempt = 1;; attempt++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        approve(g, draft, f, attempt == 1 ? 0 : NONCE_LEAD);
        if (!agent_send(g->client, draft, &why)) return DSDN_OK;
        if (attempt == ATTEMPTS || g->client->sent.end != TRACKER_OVERTAKEN) return client_fail(error, &why);
    }
}

int govern_submit(struct govern *g, struct dsdn_proposed event, bool by_founders, bool *applied, struct dsdn_error *error)
{
    return govern_submit_all(g, &event, 1, by_founders, applied, error);
}

int govern_submit_all(struct govern *g, const struct dsdn_proposed *events, uint32_t cnt, bool by_founders, bool *applied,
                      struct dsdn_error *error)
{
    const struct govern_options *o = g->options;
    struct founders f = {.key_cnt = 0};
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue};
    memcpy(f.signers.author, g->client->key.public_key, 32);
    *applied = false;
    if (!by_founders && (o->with.cnt || o->approvers.cnt || o->output || o->request))
        return dsdn_fail(error, DSDN_E_USAGE, "this needs no founders; leave out --with, --approver, --request and -o");
    int rc = by_founders ? read_founders(g, &f, error) : DSDN_OK;
    if (!rc) rc = decision_draft(g->client, events, cnt, &f.signers, &draft, error);
    const struct safety safety = client_safety(g->client, o->unsafe);
    const struct report report = {stderr, govern_state(g), agent_now(g->client), .user = draft.author};
    if (!rc) rc = safety_check_draft(&safety, &draft, error);
    if (!rc) tell_cost(g, &report, &draft);
    if (!rc && o->dry_run) {
        (void)fputs("This is a dry run; nothing was signed.\n", stderr);
    } else if (!rc && (o->output || o->request)) {
        approve(g, &draft, &f, 0);
        rc = o->request ? write_request(g, &draft, &f.signers, error) : write_draft(g, &draft, error);
    } else if (!rc) {
        rc = o->yes ? DSDN_OK : cli_confirm(&report, error);
        if (!rc) rc = send_draft(g, &draft, &f, error);
        *applied = !rc;
    }
    explicit_bzero(&f, sizeof f);
    dsdn_draft_free(&draft);
    return rc;
}
