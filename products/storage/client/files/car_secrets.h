/* car_secrets.h: puts a CAR file through the check for secrets, before a public import.
 *
 * Each block is checked as a file of its own.  A node of UnixFS also has the names of a folder's entries. */
#ifndef DSDN_CLIENT_CAR_SECRETS_H
#define DSDN_CLIENT_CAR_SECRETS_H

#include "products/storage/client/files/car.h"

struct car_reader;

/* It reads all blocks after the header.  USAGE: one is refused. */
int client_car_check_secrets(const struct dsdn_options *client, const struct car_job *job,
                             struct car_reader *reader, struct dsdn_error *error);

#endif
