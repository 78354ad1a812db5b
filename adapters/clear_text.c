#include "adapters/clear_text.h"

#include "adapters/celestia/endpoint.h"
#include "net/http.h"

#include <stdlib.h>
#include <string.h>

#define ACCEPTING "DA_ALLOW_PLAIN_HTTP"

static bool is_accepted(void)
{
    const char *value = getenv(ACCEPTING);
    return value && (strcmp(value, "1") == 0 || strcmp(value, "true") == 0 || strcmp(value, "yes") == 0);
}

int dsdn_clear_text_check(const char *url, const char *token_file, struct dsdn_error *error)
{
    struct dsdn_endpoint node;
    const struct dsdn_endpoint_options options = {.url = url, .without_token = true, .without_tuning = true};
    if (is_accepted() || dsdn_endpoint_open(&node, &options, NULL)) return DSDN_OK;
    /* The file may be a pipe, so it is read only if a token in it ends the program. */
    const bool exposes = dsdn_http_exposed(node.url) &&
                         !dsdn_token_new(token_file, &node.token, NULL, NULL) &&
                         dsdn_token_present(node.token);
    dsdn_endpoint_close(&node);
    if (!exposes) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "the token would go to %.200s unencrypted; use https:// or a tunnel, or set " ACCEPTING
                     "=1 on a network that you trust",
                     node.name);
}
