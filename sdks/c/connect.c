/* connect.c: `connect`, `balance` and `send`. */
#include "sdks/c/private.h"

#include "client/dev/dev.h"
#include "client/environment.h"
#include "log/private_dir.h"
#include "views/address.h"
#include "views/tokens.h"
#include "views/client/transaction.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#define DEV_NAME "dev" /* in the genesis of the development network */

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

static bool has_genesis(const char *home)
{
    char path[PATH_MAX];
    return snprintf(path, sizeof path, "%s/genesis.json", home) < (int)sizeof path && access(path, F_OK) == 0;
}

/* Returns whether it is the home of the development network, although the caller did not ask for that. */
static bool default_home(const struct sdk_options *o, char home[PATH_MAX])
{
    char dev[DEV_PATH_CAP];
    const char *user = variable("HOME");
    if (!o->join && !o->network) return dev_default_home(home, PATH_MAX);
    bool wants_dev = !o->join && strcmp(o->network, DEV_NAME) == 0 && dev_directory(dev) && dev_is_running(dev);
    if (!wants_dev || snprintf(home, PATH_MAX, "%s/user", dev) >= PATH_MAX) (void)snprintf(home, PATH_MAX, "%s/.dsdn", user ? user : ".");
    return false;
}

/* The path is absolute, because the host may change its directory later. */
static int choose_home(struct sdk_options *o, char home[PATH_MAX], bool *is_development, struct dsdn_error *error)
{
    char usual[PATH_MAX];
    const char *path = o->home ? o->home : variable("DSDN_HOME");
    if (!path) *is_development = default_home(o, usual);
    if (!path) path = usual;
    if (o->network && !o->join && !has_genesis(path)) {
        if (strcmp(o->network, DEV_NAME) == 0) return dsdn_fail(error, DSDN_E_AGAIN, DEV_NOT_RUNNING);
        o->join = o->network;
    }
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
    struct sdk_options *o = &call->options;
    char home[PATH_MAX], key[65];
    bool is_development = false;
    int rc = client_environment_check(error);
    if (!rc) rc = choose_home(o, home, &is_development, error);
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
    if (!rc && o->join && !o->key_file) rc = client_make_key(home, key, error);
    if (!rc) rc = dsdn_open(&options, client, error);
    if (!rc && is_development) agent_warn(*client, "using the development network, with the home %s", home);
    return rc;
}

static int check_network(const struct dsdn *client, const char *wanted, struct dsdn_error *error)
{
    const struct dsdn_ev_genesis_declared *g = &client->follower.genesis.event;
    if (!wanted || (g->network_id.len == strlen(wanted) && memcmp(g->network_id.bytes, wanted, g->network_id.len) == 0)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the home %.150s belongs to another network than \"%.64s\"; select another with DSDN_HOME",
                     client->options.home, wanted);
}

int sdk_connect(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    struct dsdn_sdk *sdk = call->sdk;
    sdk_stage(call, "connecting", 0, 0);
    int rc = choose_space(&call->options, &sdk->space, error);
    if (!rc) rc = sdk_load_isal(error);
    if (!rc) rc = open_client(call, &client, error);
    if (!rc) rc = agent_begin_light(client, AGENT_READS, error);
    if (!rc) rc = agent_end(client, check_network(client, call->options.network, error));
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
