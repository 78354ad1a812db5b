/* address.h: what users call a bucket or a place in it.  Pure functions.
 *
 *     dsdn://BUCKET[/KEY]        one of the user's own
 *     dsdn://OWNER/HEAD[/KEY]    anyone's: a link.  A plain file's link has its object in place of HEAD
 *
 * KEY is taken literally, without percent-decoding. */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_ADDRESS_H
#define DSDN_STORAGE_CLIENT_FOLDERS_ADDRESS_H

#include "products/storage/buckets/entry.h"
#include "products/storage/buckets/names.h"

#define FOLDER_SCHEME "dsdn://"

struct folder_address {
    char name[BUCKET_NAME_MAX + 1]; /* "": it is a link, and `id` is set */
    struct bucket_id id;
    const char *key; /* within the text; may be "" */
};

bool folder_is_address(const char *text);
/* USAGE, TOO_LARGE. */
int folder_address_parse(const char *text, struct folder_address *address, struct dsdn_error *error);

/* folder_bucket_name makes a valid bucket name that resembles a folder's.  USAGE: too little of it is left. */
int folder_bucket_name(const char *folder, char name[BUCKET_NAME_MAX + 1], struct dsdn_error *error);

#endif
