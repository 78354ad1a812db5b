/* connect.c: `connect`, `balance` and `send`. */
#include "sdks/c/private.h"

#include "client/dev/dev.h"
#include "log/private_dir.h"
#include "views/address.h"
#include "views/tokens.h"
#include "views/transaction.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>

static const char *variable(const char *name)
{
    const char *value = getenv(name);
    return value && *value ? value : NULL;
}

static int choose_space(const struct sdk_options *o, uint32_t *space, struct dsdn_error *error)
{
    const char *text = sdk_options_has(o, "space") ? NULL : variable("DSDN_SPACE");
    unsigned long number = text ? strtoul(text, NULL, 10) : o->space;
    if (text && (text[strspn(text, "0123456789")] || number > UINT16_MAX))
        return dsdn_fail(error, DSDN_E_USAGE, "DSDN_SPACE must be a whole number from 0 to %d", UINT16_MAX);
    *space = (uint32_t)number;
    return DSDN_OK;
}

static int choose_gateway(const struct sdk_options *o, const char *home, char **gateway, struct dsdn_error *error)
{
    const char *given = o->gateway ? o->gateway : variable("DSDN_GATEWAY_URL");
    if (!given) return client_setting(home, "DSDN_GATEWAY_URL", gateway, error);
    return (*gateway = strdup(given)) ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the options");
}

/* The path is absolute, because the host may change its directory later. */
static int choose_home(const struct sdk_options *o, char home[PATH_MAX], bool *is_development, struct dsdn_error *error)
{
    char usual[PATH_MAX];
    const char *path = o->home ? o->home : variable("DSDN_HOME"), *user = variable("HOME");
    if (!path && o->join) (void)snprintf(usual, sizeof usual, "%s/.dsdn", user ? user : ".");
    if (!path && !o->join) *is_development = dev_default_home(usual, sizeof usual);
    if (!path) path = usual;
    int rc = o->join ? dsdn_private_dir_make(path, error) : DSDN_OK;
    if (rc) return rc;
    if (realpath(path, home)) return DSDN_OK;
    if (errno != ENOENT) return dsdn_fail_errno(error, errno, "opening %.250s", path);
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "there is no home %.200s; run `dsdn init` or `dsdn dev start`, or connect with the option \"join\"", path);
}

static void on_row_lost(void *sdk, const struct dsdn_error *why)
{
    ((struct dsdn_sdk *)sdk)->row_lost = *why;
}

static int open_client(struct dsdn_sdk_call *call, struct dsdn **client, struct dsdn_error *error)
{
    const struct sdk_options *o = &call->options;
    char home[PATH_MAX], key[65];
    bool is_development = false;
    struct dsdn_options options = {.struct_size = sizeof options,
                                   .home = home,
                                   .key_file = o->key_file,
                                   .use_environment = true,
                                   .timeout_s = (uint32_t)o->timeout,
                                   .gas_price = o->gas_price,
                                   .full = o->full,
                                   .read_budget = o->read_budget,
                                   .join = o->join};
    sdk_callbacks(call->sdk, &options);
    int rc = choose_home(o, home, &is_development, error);
    if (!rc && o->join && !o->key_file) rc = client_make_key(home, key, error);
    if (!rc) rc = dsdn_open(&options, client, error);
    if (!rc && is_development) agent_warn(*client, "using the development network, with the home %s", home);
    return rc;
}

int sdk_connect(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    struct dsdn_sdk *sdk = call->sdk;
    sdk_stage(call, "connecting", 0, 0);
    int rc = choose_space(&call->options, &sdk->space, error);
    if (!rc) rc = sdk_load_isal(error);
    if (!rc) rc = open_client(call, &client, error);
    if (!rc) rc = agent_begin_light(client, AGENT_READS, error);
    if (!rc) rc = agent_end(client, DSDN_OK);
    if (!rc) rc = choose_gateway(&call->options, client->options.home, &sdk->gateway, error);
    if (rc) {
        dsdn_close(client);
        return rc;
    }
    sdk->client = client;
    client->row_lost = on_row_lost;
    client_describe_name(&call->json, "home", client->options.home);
    client_describe_id(&call->json, "public_key", dsdn_public_key(client));
    client_describe_id(&call->json, "genesis", client->follower.genesis.hash);
    return DSDN_OK;
}

int sdk_owner(const struct dsdn_sdk_call *call, const struct dsdn *client, uint8_t owner[32], struct dsdn_error *error)
{
    const char *typed = call->options.owner;
    memcpy(owner, dsdn_public_key(client), 32);
    return typed ? address_parse("the option \"owner\"", typed, owner, error) : DSDN_OK;
}

int sdk_balance(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN];
    uint8_t owner[32];
    uint64_t units;
    int rc = sdk_owner(call, client, owner, error);
    if (rc || (rc = dsdn_get_balance(client, owner, &units, error))) return rc;
    client_describe_id(&call->json, "owner", owner);
    dsdn_text_member_decimal(&call->json, "balance", units);
    dsdn_text_member_string(&call->json, "tokens", cli_tokens_text(units, tokens));
    return DSDN_OK;
}

int sdk_send(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    struct dsdn_submitted sent = {.struct_size = sizeof sent};
    sdk_stage(call, "submitting", 0, 0);
    int rc = call->options.soft ? client_soft_allow(client, error) : DSDN_OK;
    if (!rc) rc = dsdn_submit_events(client, (const char *)call->input.bytes, call->input.len, &sent, error);
    client->soft.suffices = false; /* the other operations need outcomes */
    if (rc) return rc;
    client_describe_submitted(&call->json, &sent);
    report_write_promise(&(struct report){.json = &call->json}, &client->soft.promise);
    return DSDN_OK;
}
