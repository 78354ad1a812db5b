#include "apps/replay/tokens.h"

#include "products/audit/derive/celestia.h"
#include "log/text/node_url.h"
#include "log/typed.h"
#include "net/http.h"

#include <stdlib.h>

#define OWN_TOKEN "#token-file="

enum { NODES_MAX = (2 * AUDIT_LIST_MAX) + 1 };

struct node {
    const char *url;
    const char *file; /* of its own token; NULL: it has none */
    bool is_witness;
};

static struct node nodes[NODES_MAX];
static uint32_t node_cnt;

/* `diff` and `bisect` take SOURCE@PLACE. */
static size_t len_without_place(const char *url)
{
    const char *at = strrchr(url, '@');
    const bool has_place =
        at && !options_place("at", at + 1, PLACE_SEQUENCE | PLACE_TIME, &(struct place){0}, NULL);
    return has_place ? (size_t)(at - url) : strlen(url);
}

static int add_node(const char **text, bool is_witness, struct dsdn_error *error)
{
    if (!*text || (!is_witness && !celestia_named(*text))) return DSDN_OK;
    struct node *node = &nodes[node_cnt++];
    const char *mark = strchr(*text, '#');
    *node = (struct node){.is_witness = is_witness};
    if (mark) {
        if (strncmp(mark, OWN_TOKEN, strlen(OWN_TOKEN)) != 0 || !mark[strlen(OWN_TOKEN)])
            return dsdn_fail(error, DSDN_E_USAGE, "only " OWN_TOKEN "FILE can follow the URL of a node");
        node->file = mark + strlen(OWN_TOKEN);
        *text = strndup(*text, (size_t)(mark - *text));
    }
    const char *url = *text ? celestia_witness_url(*text) : NULL;
    node->url = url ? strndup(url, len_without_place(url)) : NULL;
    if (!node->url) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the URL of a node");
    return dsdn_typed_keep(&node->file, DSDN_GENESIS_MAX, error);
}

static bool is_local(const struct node *node)
{
    char plain[DSDN_ENDPOINT_URL_MAX + 1];
    const char *core = node->url;
    const size_t len = node_url_core(&core);
    return snprintf(plain, sizeof plain, "http://%.*s", (int)len, core) < (int)sizeof plain &&
           !dsdn_http_exposed(plain);
}

/* The one source or witness without a token of its own.  NULL: there is none, or there are several. */
static const struct node *only_node(bool is_witness, bool must_be_local)
{
    const struct node *found = NULL;
    for (const struct node *n = nodes; n < nodes + node_cnt; n++) {
        if (n->file || n->is_witness != is_witness || (must_be_local && !is_local(n))) continue;
        if (found && !node_url_same(found->url, n->url)) return NULL;
        found = n;
    }
    return found;
}

/* Finds the node that --token-file or DA_AUTH_TOKEN is for.  The variable may have been set for another
 * program, so it is no mistake if it is for no node here. */
static int find_owner(const struct audit_options *o, const struct node **owner, struct dsdn_error *error)
{
    const char *variable = getenv(DSDN_TOKEN_VARIABLE);
    const struct node *local_witness = only_node(true, true);
    bool has_source = false;
    for (uint32_t i = 0; i < node_cnt; i++) has_source |= !nodes[i].is_witness && !nodes[i].file;
    *owner = has_source ? only_node(false, false) : local_witness;
    const bool is_unclear =
        o->token_file ? !*owner : variable && *variable && *owner && !is_local(*owner) && local_witness;
    if (!is_unclear) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "%s does not say which node its token is for; leave it out, and end that node's URL with " OWN_TOKEN
        "FILE",
        o->token_file ? "--token-file" : DSDN_TOKEN_VARIABLE);
}

int tokens_assign(struct audit_options *o, struct dsdn_error *error)
{
    static struct audit_token tokens[NODES_MAX + 1];
    const struct node *owner = NULL;
    node_cnt = 0;
    int rc = add_node(&o->seed_from, false, error);
    for (uint32_t i = 0; !rc && i < o->arguments.cnt; i++)
        rc = add_node(&o->arguments.items[i], false, error);
    for (uint32_t i = 0; !rc && i < o->witness.cnt; i++) rc = add_node(&o->witness.items[i], true, error);
    if (!rc && node_cnt) rc = find_owner(o, &owner, error);
    if (rc || !node_cnt) return rc;

    struct audit_token *next = tokens;
    for (const struct node *n = nodes; n < nodes + node_cnt; n++)
        if (n->file) *next++ = (struct audit_token){n->url, n->file};
    if (owner) *next++ = (struct audit_token){owner->url, o->token_file};
    *next = (struct audit_token){0};
    o->tokens = tokens;
    return DSDN_OK;
}
