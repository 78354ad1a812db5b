/* states.h: the earlier states of /data: recent saves, snapshots, and the seals of locked snapshots. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_STATES_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_STATES_H

#include "products/compute/client/deploy/service/data.h"

struct states {
    struct owned_data data;
    struct bucket_history history;
    struct dsdn_error lost;              /* why the bucket cannot be read; code 0: it can */
    struct dsdn_buffer seals, snapshots; /* of struct owned_seal, and of struct services_snapshot by time */
};

struct moment {
    uint8_t root[32]; /* zeros: the bucket does not have it */
    char name[SERVICES_MOMENT_CAP];
    struct owned_seal seal; /* declared_ms 0: it has none */
};

/* states_close is due after a failure too, and returns rc. */
int states_open(struct states *all, struct owned *s, struct dsdn_error *error);
int states_close(struct states *all, int rc);
/* A time means the last save until then, and the last snapshot if that save is no longer kept. */
int states_find(struct states *all, const char *when, struct moment *found, struct dsdn_error *error);
/* The description that had last come up at that moment.  NULL: the state does not name one. */
int states_read_running(struct states *all, const struct moment *moment, struct service_description **running,
                        struct dsdn_error *error);

#endif
