/* sealing.h: the encryption of a private run (docs/formats/image.md#private-runs).  It is deterministic, so
 * that nodes with equal results commit to equal bytes. */
#ifndef DSDN_COMPUTE_IMAGES_SEALING_H
#define DSDN_COMPUTE_IMAGES_SEALING_H

#include "products/compute/workload/answer.h"

#define DSDN_PRIVATE_HEADER   104u /* bytes before the envelope in the input */
#define DSDN_PRIVATE_OVERHEAD 40u  /* bytes that encryption adds */
#define DSDN_ANSWER_PRIVATE   64u  /* the status of an encrypted answer */

/* Each part has keys of its own. */
enum dsdn_private_part {
    DSDN_PRIVATE_OUTPUT = 1,
    DSDN_PRIVATE_LOG,
    DSDN_PRIVATE_STORE_BEFORE,
    DSDN_PRIVATE_STORE_AFTER
};

/* The header ties the input to one workload and one manifest.  Otherwise anybody could name these objects in
 * a workload of their own, and have a node that can open them do so. */
void dsdn_private_header_write(const uint8_t secret[32], const uint8_t workload[32],
                               struct dsdn_view manifest, uint8_t header[DSDN_PRIVATE_HEADER]);

/* Removes the header from *input.  MALFORMED: it has none for this workload and manifest. */
int dsdn_private_header_read(struct dsdn_view *input, const uint8_t workload[32], struct dsdn_view manifest,
                             uint8_t secret[32], struct dsdn_error *error);

/* Replaces *text by its ciphertext, which is in *memory; the caller frees that.  An empty text stays empty.
 */
int dsdn_private_seal(const uint8_t secret[32], enum dsdn_private_part part, struct dsdn_view *text,
                      uint8_t **memory, struct dsdn_error *error);
/* The reverse.  CHECKSUM: it was changed, or sealed with another secret. */
int dsdn_private_open(const uint8_t secret[32], enum dsdn_private_part part, struct dsdn_view *text,
                      uint8_t **memory, struct dsdn_error *error);

/* Set the first three members and zero the rest.  Free it after a failure too. */
struct dsdn_private_result {
    struct dsdn_answer answer;
    struct dsdn_view store;   /* afterwards; empty to open a result without it */
    uint8_t store_before[32]; /* the hash of the plain store, which the log does not have */

    uint8_t *output_memory, *log_memory, *store_memory;
};

/* These convert a whole result in place, including how the program ended. */
int dsdn_private_seal_result(const uint8_t secret[32], struct dsdn_private_result *r,
                             struct dsdn_error *error);
int dsdn_private_open_result(const uint8_t secret[32], struct dsdn_private_result *r,
                             struct dsdn_error *error);
void dsdn_private_result_free(struct dsdn_private_result *r);

#endif
