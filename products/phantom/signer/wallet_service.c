#include "products/phantom/signer/wallet_service.h"

#include "log/lines.h"
#include "net/clock.h"
#include "products/phantom/signer/spending.h"
#include "products/phantom/wallet/request.h"

static int wallet_keys(struct phantom_signer_service *service, const struct phantom_signer_call *call,
                       struct dsdn_error *error)
{
    const struct phantom_wallet_service *s = (struct phantom_wallet_service *)service;
    dsdn_text_member_hex(call->response, "network", service->network, 32);
    dsdn_text_key(call->response, "watch");
    phantom_keys_to_json(s->signer.keys, call->response);
    return dsdn_text_status(call->response, error);
}

static int read_draft(const struct phantom_signer_service *service, const json_t *request,
                      struct phantom_draft *draft, struct dsdn_error *error)
{
    uint32_t shard = PHANTOM_HUB;
    int rc = phantom_draft_from_json(draft, json_object_get(request, "draft"), error);
    if (!rc) rc = phantom_signer_find_shard(service, request, draft->genesis, &shard, error);
    if (!rc && shard != draft->shard)
        rc = dsdn_fail(error, DSDN_E_WRONG_GENESIS,
                       "the draft names shard %u, but has the genesis of shard %u", draft->shard, shard);
    return rc;
}

static int charge_daily_limit(const struct phantom_wallet_service *s, const struct phantom_draft *draft,
                              uint64_t cost, bool commit, struct dsdn_error *error)
{
    struct phantom_charge charge = {.time_ms = clock_time(), .amount = cost};
    if (s->daily_limit == PHANTOM_NO_LIMIT) return 0;
    phantom_draft_id(draft, charge.id);
    return phantom_spending_charge(s->signer.io, s->signer.dir, &charge, s->daily_limit, commit, error);
}

static int check_limits(const struct phantom_wallet_service *s, const struct phantom_draft *draft,
                        uint64_t cost, struct dsdn_error *error)
{
    uint64_t fee = phantom_draft_fee(draft);
    if (fee > s->max_fee)
        return dsdn_fail(error, DSDN_E_USAGE, "the fee is %s PC, which is above its --max-fee (%s PC)",
                         phantom_amount(fee).text, phantom_amount(s->max_fee).text);
    if (cost > s->max_amount)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "this costs %s PC with the fee, which is above its --max-amount (%s PC)",
                         phantom_amount(cost).text, phantom_amount(s->max_amount).text);
    return charge_daily_limit(s, draft, cost, false, error);
}

static void log_signed(const struct dsdn_lines *log, const struct phantom_draft *draft,
                       const struct dsdn_text *description)
{
    uint8_t id[32];
    char hex[65];
    phantom_draft_id(draft, id);
    dsdn_hex_encode(id, 32, hex);
    dsdn_line(log, DSDN_INFO, "signer", "signed %s", hex);
    struct dsdn_line_reader lines = dsdn_lines_of(description->bytes, description->len);
    for (struct dsdn_line line; dsdn_lines_next(&lines, &line);)
        dsdn_line(log, DSDN_INFO, "signer", "  %.*s", (int)line.len, line.at);
}

static int approve_and_sign(const struct phantom_wallet_service *s, struct phantom_draft *draft, int fd,
                            struct dsdn_error *error)
{
    uint64_t cost = phantom_draft_cost(draft, s->signer.keys, s->bond);
    uint32_t added;
    struct dsdn_text description;
    dsdn_text_init(&description, PHANTOM_DRAFT_MAX, 0);
    phantom_draft_show(draft, s->signer.keys, &description);
    int rc = dsdn_text_status(&description, error);
    if (!rc) rc = check_limits(s, draft, cost, error);
    if (!rc && s->confirm && !s->confirm(description.bytes, fd))
        rc = dsdn_fail(error, DSDN_E_USAGE, "the transaction was not confirmed");
    if (!rc) rc = phantom_draft_sign(draft, &s->signer, &added, error);
    if (!rc) rc = charge_daily_limit(s, draft, cost, true, error);
    if (!rc) log_signed(&s->base.lines, draft, &description);
    dsdn_text_free(&description);
    return rc;
}

static int sign_draft(struct phantom_signer_service *service, const struct phantom_signer_call *call,
                      struct dsdn_error *error)
{
    struct phantom_draft draft;
    int rc = read_draft(service, call->request, &draft, error);
    if (!rc) rc = approve_and_sign((struct phantom_wallet_service *)service, &draft, call->fd, error);
    if (rc) return rc;
    dsdn_text_key(call->response, "draft");
    phantom_draft_to_json(&draft, call->response);
    return dsdn_text_status(call->response, error);
}

const struct phantom_signer_method phantom_wallet_methods[] = {
    {"wallet_keys", "version method", wallet_keys},
    {"sign_draft", "version method draft shard_genesis", sign_draft},
    {.name = NULL}};
