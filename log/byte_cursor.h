/* byte_cursor.h: reading and writing the fields of a record, one after the other. */
#ifndef DSDN_LOG_BYTE_CURSOR_H
#define DSDN_LOG_BYTE_CURSOR_H

#include "log/base.h"

/* A read past the end sets `failed` and gives zeros, so that a caller checks once. */
struct bytes_in {
    const uint8_t *at, *end;
    bool failed;
};

/* NULL: there are fewer bytes. */
static inline const uint8_t *bytes_take(struct bytes_in *in, size_t len)
{
    if (in->failed || len > (size_t)(in->end - in->at)) {
        in->failed = true;
        return NULL;
    }
    in->at += len;
    return in->at - len;
}

static inline void bytes_get(struct bytes_in *in, void *out, size_t len)
{
    const uint8_t *from = bytes_take(in, len);
    if (from)
        memcpy(out, from, len);
    else
        memset(out, 0, len);
}

/* An unsigned integer of 1 to 8 bytes. */
static inline uint64_t bytes_get_number(struct bytes_in *in, size_t len)
{
    uint64_t number = 0;
    bytes_get(in, &number, len);
    return number;
}

static inline void bytes_put(uint8_t **out, const void *bytes, size_t len)
{
    if (len) memcpy(*out, bytes, len);
    *out += len;
}

static inline void bytes_put_number(uint8_t **out, uint64_t number, size_t len)
{
    bytes_put(out, &number, len);
}

#endif
