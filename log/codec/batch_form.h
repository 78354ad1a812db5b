/* batch_form.h: decoding a batch whose hash is known, or is computed together with others. */
#ifndef DSDN_LOG_CODEC_BATCH_FORM_H
#define DSDN_LOG_CODEC_BATCH_FORM_H

#include "log/batch.h"

/* dsdn_batch_decode, except that it leaves batch->hash as it is. */
int dsdn_batch_decode_form(const uint8_t *bytes, size_t len, struct dsdn_batch *batch,
                           struct dsdn_error *error);

#endif
