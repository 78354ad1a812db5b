/* api_token.h: the tokens that open a server's routes, sent as `Authorization: Bearer TOKEN`.
 *
 * A file has one token a line, and may have comments.  A server accepts all of them, and a command sends the
 * first.  The server keeps only their hashes, and compares a caller's with every one, so its time depends on
 * neither the tokens nor their lengths.  No message quotes a line of the file. */
#ifndef DSDN_NET_SERVER_API_TOKEN_H
#define DSDN_NET_SERVER_API_TOKEN_H

#include "log/error.h"

enum { API_TOKEN_MIN = 16, API_TOKEN_MAX = 256, API_TOKENS_MAX = 256 };
enum { API_TOKEN_HEADER_CAP = sizeof "Authorization: Bearer " + API_TOKEN_MAX };

/* Zeroed, it accepts nobody. */
struct api_tokens {
    uint32_t cnt;
    uint8_t hashes[API_TOKENS_MAX][32];
};

/* Writes a file with a new random token, durably and for its owner only.  EXISTS if there is one. */
int api_token_file_make(const char *path, struct dsdn_error *error);

/* USAGE for a file without a token, or with a line that is none.  *tokens changes only on success. */
int api_tokens_load(const char *path, struct api_tokens *tokens, struct dsdn_error *error);
/* `authorization` is the value of that header, or NULL. */
bool api_tokens_accept(const struct api_tokens *tokens, const char *authorization);

/* Writes the whole header line for the file's first token.  It fails as api_tokens_load does. */
int api_token_header(const char *path, char header[API_TOKEN_HEADER_CAP], struct dsdn_error *error);

#endif
