/* init.h: makes a node's directory. */
#ifndef PHANTOM_NODE_INIT_H
#define PHANTOM_NODE_INIT_H

#include "log/error.h"

struct phantom_init {
    const char *dir;
    const char *genesis; /* the file of an existing network; NULL: a new one, in which this node has the only seat */
    const char *signer;  /* socket of the signer that holds the keys; may be NULL */
    /* For a new network; each may be NULL. */
    const char *constants; /* for phantom_home_set_constants */
    const char *note;      /* a text, whose hash goes into the genesis */
    const char *address;   /* receives the pay of the first seat */
};

/* Returns the genesis hash and the public seat key.  EXISTS if the directory belongs to a network. */
int phantom_init(const struct phantom_init *init, uint8_t network[32], uint8_t seat[32], struct dsdn_error *error);

#endif
