/* ledger_routes.c: what a client that submits asks a ledger's sequencer, and what all of its routes share. */
#include "products/ledger/service/ledger.h"

#include "net/server/request_parts.h"
#include "views/reports/consent.h"

#include <assert.h>
#include <stdlib.h>

enum { ANSWER_MAX = 16 << 20, QUERY_INPUTS_MAX = 8 };

extern const char ledger_client_js[]; /* embedded by the build */

/* ---- requests and responses ---- */

bool ledger_has_its_rules(const struct ledger *l, struct dsdn_request *r)
{
    if (!ledger_upgrades(l)) return true; /* else a client would encode its events for the old rules */
    dsdn_answer_error(r, 503, "UNAVAILABLE", "the sequencer is adopting new rules");
    return false;
}

void ledger_answer_failure(const struct ledger *l, struct dsdn_request *r, const struct dsdn_error *why)
{
    if (why->code == DSDN_E_USAGE)
        dsdn_answer_error(r, 400, "PARAMETER", why->message);
    else if (why->code != DSDN_E_NOT_FOUND)
        dsdn_answer_error(r, 503, "UNAVAILABLE", why->message);
    else if (ledger_has_its_rules(l, r)) /* the new ones may have it */
        dsdn_answer_error(r, 404, "NOT_FOUND", why->message);
}

struct name_check {
    const char *names[DSDN_PARAMS_MAX + QUERY_INPUTS_MAX];
    bool given[DSDN_PARAMS_MAX + QUERY_INPUTS_MAX];
    uint32_t cnt;
    struct dsdn_text mistake;
};

static void list_names(const struct page *page, struct name_check *check)
{
    char in_path[64];
    for (const struct dsdn_param *p = page->route.params; p < page->route.params + DSDN_PARAMS_MAX && p->name; p++) {
        (void)snprintf(in_path, sizeof in_path, "{%s}", p->name);
        if (!strstr(page->route.path, in_path)) check->names[check->cnt++] = p->name;
    }
    for (const struct page_input *input = page->inputs; input && input->name; input++) {
        assert(input - page->inputs < QUERY_INPUTS_MAX);
        if (strcmp(input->in, "query") == 0) check->names[check->cnt++] = input->name;
    }
}

static bool check_name(void *self, const char *name)
{
    struct name_check *check = self;
    uint32_t at = 0;
    if (strcmp(name, "_") == 0) return true;
    while (at < check->cnt && strcmp(check->names[at], name) != 0) at++;
    if (at < check->cnt && !check->given[at]) return check->given[at] = true;
    if (at < check->cnt) {
        dsdn_text_format(&check->mistake, "the parameter %s is given twice", name);
        return false;
    }
    dsdn_text_format(&check->mistake, "the parameter \"%.60s\" is unknown; this route takes%s", name, check->cnt ? "" : " none");
    for (at = 0; at < check->cnt; at++) dsdn_text_format(&check->mistake, "%s %s", at ? "," : "", check->names[at]);
    return false;
}

static bool serves_file(const struct page *page)
{
    const struct dsdn_route *route = &page->route;
    return route->answer == ledger_serve_script || route->answer == ledger_serve_step ||
           route->answer == ledger_serve_proofs || route->answer == ledger_serve_days;
}

bool ledger_check_names(const struct page *page, struct dsdn_request *r)
{
    struct name_check check = {.cnt = 0};
    if (serves_file(page)) return true;
    dsdn_text_init(&check.mistake, 1 << 10, 0);
    list_names(page, &check);
    dsdn_request_each_name(r, check_name, &check);
    const bool is_good = !check.mistake.len && !check.mistake.failed;
    if (!is_good) dsdn_answer_error(r, 400, "PARAMETER", check.mistake.len ? check.mistake.bytes : "a parameter is unknown");
    dsdn_text_free(&check.mistake);
    return is_good;
}

bool ledger_read_flag(struct dsdn_request *r, uint32_t parameter, bool *flag)
{
    const char *text = r->values[parameter].given ? r->values[parameter].text : "false";
    char message[64];
    *flag = strcmp(text, "true") == 0;
    if (*flag || strcmp(text, "false") == 0) return true;
    (void)snprintf(message, sizeof message, "%s must be true or false", r->route->params[parameter].name);
    dsdn_answer_error(r, 400, "PARAMETER", message);
    return false;
}

void *ledger_request_state(struct dsdn_request *r, size_t size, void (*gone)(struct dsdn_request *r))
{
    void *state = r->state = calloc(1, size);
    if (state)
        r->gone = gone;
    else
        dsdn_answer_error(r, 503, "UNAVAILABLE", "out of memory");
    return state;
}

void ledger_begin_answer(struct dsdn_text *t)
{
    dsdn_text_init(t, ANSWER_MAX, 0);
    dsdn_text_open(t, '{');
}

void ledger_end_answer(struct dsdn_request *r, struct dsdn_text *t)
{
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
    dsdn_answer_text(r, 200, "application/json", t);
}

/* ---- the ledger ---- */

static void write_keys(struct dsdn_text *t, const struct dsdn_sys_row_head *head)
{
    dsdn_text_member_u64(t, "epoch", head->authority_epoch);
    dsdn_text_member_hex(t, "sequencer", head->authority, 32);
    dsdn_text_key(t, "standby");
    if (dsdn_zero32(head->next_authority))
        dsdn_text_null(t);
    else
        dsdn_text_hex(t, head->next_authority, 32);
}

void ledger_serve(void *self, struct dsdn_request *r)
{
    const struct ledger *l = self;
    uint64_t version = dsdn_head(host_state(&l->seq.host))->version;
    char protocol[32];
    struct dsdn_text t;
    if (!ledger_has_its_rules(l, r)) return;
    (void)snprintf(protocol, sizeof protocol, "%u.%u.%u", (uint16_t)(version >> 32),
                   (uint16_t)(version >> 16), (uint16_t)version);
    ledger_begin_answer(&t);
    ledger_write_stamp(l, &t);
    dsdn_text_member_string(&t, "catalogue", l->seq.catalogue->name);
    dsdn_text_member_hex(&t, "module", ledger_module_hash(dsdn_engine_catalogue(dsdn_follow_engine(l->seq.follow))), 32);
    dsdn_text_member_string(&t, "protocol", protocol);
    write_keys(&t, dsdn_head(host_state(&l->seq.host)));
    dsdn_text_key(&t, "approvers");
    consent_write_approvers(&t, host_state(&l->seq.host));
    ledger_upgrade_write(l, &t);
    ledger_end_answer(r, &t);
}

void ledger_serve_script(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_answer(r, 200, "text/javascript; charset=utf-8", ledger_client_js, strlen(ledger_client_js));
}
