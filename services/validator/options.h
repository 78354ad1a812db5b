/* options.h: what a validator can be told, and its commands. */
#ifndef DSDN_SERVICES_VALIDATOR_OPTIONS_H
#define DSDN_SERVICES_VALIDATOR_OPTIONS_H

#include "apps/cli/cli.h"
#include "log/codec.h"

#define VALIDATOR_MEMBERS 255u /* that a quorum set can have */

struct options {
    const char *data;       /* directory: log, and what was signed: it belongs to the key */
    const char *genesis;    /* file */
    const char *key;        /* file */
    const char *da;         /* URL of a node of the primary */
    const char *token_file; /* for it */
    const char *others;     /* layers: the other members */
    const char *listen;     /* HOST:PORT for frames over TCP */
    const char *http;       /* HOST:PORT for health, and frames over HTTP */
    const char *log_format;
    uint64_t poll_ms;
    uint64_t pin_height; /* 0: the genesis' */
    uint8_t pin_hash[32];
    const char *trusted;     /* ROOT:FILE: a checkpoint to continue from; NULL: none */
    const char *coordinator; /* URLs that take declared roots and serve checkpoints; NULL: none */
    bool verbose, quiet;
    bool proxy; /* dsdn_server_options.proxy, for `http` */
    bool moved; /* data is no copy, though it came from elsewhere */
    const char *authority; /* takeover: the new one's public key */
    uint8_t members[VALIDATOR_MEMBERS][32]; /* agree, declare: the next quorum set */
    uint32_t member_cnt;
    const char *output; /* declare: file */
};

/* agreed.c: did the operator agree to these members, all of them and no others?  self: the struct options. */
bool members_agreed(void *self, const struct dsdn_list *members);
/* ... and to whom as the next authority?  False: to nobody. */
bool heir_agreed(void *self, uint8_t key[32]);
/* Those of the options, ascending; USAGE when one is named twice. */
int members_sort(struct options *o, struct dsdn_error *error);

int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_takeover(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_agree(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_declare(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);

#endif
