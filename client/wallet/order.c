/* order.c: reads a wallet command, and finds whom it names. */
#include "client/wallet/plan.h"

#include "client/once.h"
#include "client/operator/operator.h"
#include "log/hash.h"
#include "log/text/number.h"
#include "log/typed.h"
#include "roles/chain/queries.h"
#include "roles/governance/queries.h"
#include "roles/registry/queries.h"
#include "statemachine/clock.h"
#include "views/reports/account.h"
#include "views/address.h"
#include "views/tokens.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

enum { ID_DIGITS_MIN = 8, KEY_DIGITS_MIN = 6, ADDRESS_LIKE = 32 };

static const char hex_digits[] = "0123456789abcdefABCDEF";

/* ---- without a state ---- */

int wallet_read_id(const char *text, char id[65], struct dsdn_error *error)
{
    size_t len = strlen(text);
    dsdn_typed_value(&text, &len);
    if (len < ID_DIGITS_MIN || len > 64 || strspn(text, hex_digits) < len)
        return dsdn_fail(error, DSDN_E_USAGE, "a transaction's ID has 64 hex digits; the first %d or more are enough", ID_DIGITS_MIN);
    for (size_t i = 0; i < len; i++) id[i] = (char)tolower((unsigned char)text[i]);
    id[len] = 0;
    return DSDN_OK;
}

static int read_vote(const struct wallet_request *r, struct wallet_order *order, struct dsdn_error *error)
{
    order->vote = !strcasecmp(r->value, "yes") ? DSDN_VOTE_YES : !strcasecmp(r->value, "no") ? DSDN_VOTE_NO : !strcasecmp(r->value, "abstain") ? DSDN_VOTE_ABSTAIN : 0;
    if (order->vote && text_number(r->target, &order->number)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "give the number of a proposal, and then yes, no or abstain");
}

int wallet_check_text(const char *option, const char *text, size_t most, struct dsdn_error *error)
{
    char shown[256];
    size_t len = text ? strlen(text) : 0;
    if (len > most) return dsdn_fail(error, DSDN_E_USAGE, "%s has %zu bytes, but at most %zu are allowed", option, len, most);
    if (!len) return DSDN_OK;
    memcpy(shown, text, len);
    if (dsdn_shown(shown, len) == len && memcmp(shown, text, len) == 0) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "%s must be one line of UTF-8 text without control characters", option);
}

static int read_description(const struct wallet_request *r, struct dsdn_error *error)
{
    if (!r->name && !r->website && !r->description) return dsdn_fail(error, DSDN_E_USAGE, "give --name, --website or --description");
    int rc = wallet_check_text("--name", r->name, 64, error);
    if (!rc) rc = wallet_check_text("--website", r->website, 128, error);
    return rc ? rc : wallet_check_text("--description", r->description, 255, error);
}

static int read_node_stake(const struct wallet_request *r, struct wallet_order *order, struct dsdn_error *error)
{
    int rc = client_node_is_abbreviated(r->target) ? DSDN_OK : address_parse("the node's id", r->target, order->target, error);
    return rc ? rc : amount_parse(r->value, &order->amount, error);
}

int wallet_read(const struct wallet_request *r, struct wallet_order *order, struct dsdn_error *error)
{
    uint16_t bps = 0;
    int rc = DSDN_OK;
    *order = (struct wallet_order){.request = *r};
    if (r->reference) {
        char *text;
        if ((rc = client_reference_text(r->reference, &text, error))) return rc;
        dsdn_sha256(text, strlen(text), order->reference);
        free(text);
    }
    if (r->memo) {
        const char *text = r->memo;
        size_t len = strlen(text);
        dsdn_typed_value(&text, &len);
        if (!len) return dsdn_fail(error, DSDN_E_USAGE, "--memo is empty");
        dsdn_sha256(text, len, order->memo);
    }
    switch (r->kind) {
    case PREVIEW_PAY: rc = address_parse("the recipient", r->target, order->target, error); break;
    case PREVIEW_NODE_STAKE:
    case PREVIEW_NODE_UNSTAKE: return read_node_stake(r, order, error);
    case PREVIEW_UNJAIL: return DSDN_OK;
    case PREVIEW_COMMISSION:
        rc = percent_parse(r->value, &bps, error);
        order->number = bps;
        return rc;
    case PREVIEW_DESCRIBE: return read_description(r, error);
    case PREVIEW_VOTE: return read_vote(r, order, error);
    case PREVIEW_BUMP: return wallet_read_id(r->target, order->id, error);
    default: break;
    }
    return rc ? rc : amount_parse(r->value, &order->amount, error);
}

void wallet_intent(const struct wallet_order *order, uint8_t intent[32])
{
    const char *const texts[] = {order->request.name, order->request.website, order->request.description};
    uint8_t bytes[19 + 5 * 32] = {(uint8_t)order->request.kind, (uint8_t)order->amount.unit, order->vote};
    dsdn_store64(bytes + 3, order->amount.value);
    dsdn_store64(bytes + 11, order->number);
    memcpy(bytes + 19, order->target, 32);
    memcpy(bytes + 51, order->reference, 32);
    if (!order->request.reference) memcpy(bytes + 83, order->memo, 32); /* release 0.5.0 took the reference for the memo */
    for (size_t i = 0; i < 3; i++)
        if (texts[i]) dsdn_sha256(texts[i], strlen(texts[i]), bytes + 83 + 32 * i);
    dsdn_sha256(bytes, sizeof bytes, intent);
}

/* ---- with a state ---- */

int wallet_needs_tokens(const struct dsdn_state *s, struct dsdn_error *error)
{
    return dsdn_stake_judged(s) ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "this network has no tokens: its feature level is 0");
}

static int check_payee(const struct dsdn_state *s, const uint8_t account[32], const uint8_t to[32], struct dsdn_error *error)
{
    if (dsdn_equal32(to, account)) return dsdn_fail(error, DSDN_E_USAGE, "the recipient is this key's own account");
    return account_check_recipient(s, account, to, error);
}

static int check_validator(const struct dsdn_state *s, const uint8_t key[32], struct dsdn_error *error)
{
    if (dsdn_sys_validator_find(s, key) != DSDN_NO_ROW || dsdn_delegation_pool_of(s, key) || account_validator(s, key).status != VALIDATOR_NONE) return DSDN_OK;
    if (dsdn_node_find(s, key) != DSDN_NO_ROW)
        return dsdn_fail(error, DSDN_E_USAGE, "that is the key of a node, not of a validator; `dsdn validators` lists the validators");
    int rc = account_check_not_secret(s, NULL, key, error);
    return rc ? rc : dsdn_fail(error, DSDN_E_USAGE, "no validator has that address; `dsdn validators` lists them");
}

static bool is_called(const struct account_validator *v, const char *text, size_t len)
{
    char hex[65];
    dsdn_hex_encode(v->key, 32, hex);
    return (len >= KEY_DIGITS_MIN && strncasecmp(hex, text, len) == 0) || (len && v->name.len == len && memcmp(v->name.bytes, text, len) == 0);
}

/* Validators choose their names.  So a name never wins against a key, and what looks like a mistyped address is no name. */
int wallet_find_validator(const struct dsdn_state *s, const char *text, uint8_t key[32], struct dsdn_error *error)
{
    struct account_validator *list;
    size_t len = strlen(text), cnt, found = 0;
    if (len >= ADDRESS_LIKE || strncasecmp(text, "dsdn1", 5) == 0) {
        int rc = address_parse("the validator", text, key, error);
        return rc ? rc : check_validator(s, key, error);
    }
    int rc = account_validators(s, &list, &cnt, error);
    for (size_t i = 0; i < cnt; i++)
        if (is_called(&list[i], text, len) && !found++) memcpy(key, list[i].key, 32);
    free(list);
    if (rc || found == 1) return rc;
    if (found) return dsdn_fail(error, DSDN_E_USAGE, "%zu validators have that name, or a key that begins so; give the whole address", found);
    return dsdn_fail(error, DSDN_E_USAGE, "no validator has that name, or a key that begins with those %d or more digits; `dsdn validators` lists them", KEY_DIGITS_MIN);
}

int wallet_resolve(const struct dsdn_state *s, const uint8_t account[32], struct wallet_order *order, struct dsdn_error *error)
{
    int rc = wallet_needs_tokens(s, error);
    if (rc) return rc;
    /* Only among the account's own nodes, because a stranger can make a key that begins with the same digits. */
    bool names_node = order->request.kind == PREVIEW_NODE_STAKE || order->request.kind == PREVIEW_NODE_UNSTAKE;
    if (names_node && order->request.target && client_node_is_abbreviated(order->request.target))
        return client_node_expand(s, account, order->request.target, order->target, error);
    switch (order->request.kind) {
    case PREVIEW_PAY: return check_payee(s, account, order->target, error);
    case PREVIEW_DELEGATE:
    case PREVIEW_UNDELEGATE: return wallet_find_validator(s, order->request.target, order->target, error);
    case PREVIEW_NODE_STAKE: return account_check_not_secret(s, account, order->target, error);
    case PREVIEW_NODE_UNSTAKE: return DSDN_OK;
    default: memcpy(order->target, account, 32); return DSDN_OK;
    }
}
