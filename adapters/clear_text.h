/* clear_text.h: a Celestia node's token must not cross a network unencrypted, unless the user has accepted
 * that.
 *
 * Whoever reads a write token can spend the node's funds.  Programs ask here before their first request.  A
 * home of `dsdn` is asked about when it is set up, and not later: the same connection serves backups and
 * restores. */
#ifndef DSDN_ADAPTERS_CLEAR_TEXT_H
#define DSDN_ADAPTERS_CLEAR_TEXT_H

#include "log/error.h"

/* dsdn_clear_text_check fails with USAGE if a token would go to another host over plain HTTP, unless the
 * environment has DA_ALLOW_PLAIN_HTTP=1.  `url` may be NULL.  token_file NULL: DA_AUTH_TOKEN.  A URL or a
 * token that cannot be used passes, because opening the node reports that. */
int dsdn_clear_text_check(const char *url, const char *token_file, struct dsdn_error *error);

#endif
