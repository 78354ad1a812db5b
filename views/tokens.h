/* tokens.h: amounts of NUSA as people write them: "12" or "0.5" tokens, of 10^8 base units. */
#ifndef DSDN_VIEWS_TOKENS_H
#define DSDN_VIEWS_TOKENS_H

#include <stdbool.h>
#include <stdint.h>

#define CLI_TOKENS_LEN 24u /* of the longest, with its end */

/* cli_tokens reads at most eight places behind the point; false: it is none, zero, or more than 2^64 - 1 base units. */
bool cli_tokens(const char *text, uint64_t *units);

/* cli_tokens_text writes "12.50000000", and returns `out`. */
const char *cli_tokens_text(uint64_t units, char out[CLI_TOKENS_LEN]);

#endif
