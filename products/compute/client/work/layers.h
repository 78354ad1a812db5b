/* layers.h: the layers of images as stored files.  Call these within a call. */
#ifndef DSDN_CLIENT_LAYERS_H
#define DSDN_CLIENT_LAYERS_H

#include "products/storage/client/files/upload.h"
#include "products/compute/images/layer.h"

#define LAYER_NAME "layer"

/* A layer is a file of the client's current key.  Zeros select the defaults of an upload. */
struct layer_terms {
    const char *name; /* the file is called NAME-HASH; default LAYER_NAME */
    bool is_private;
    uint32_t copies, days;
    bool confirmed; /* the user knows the price, and an unavailable node is not waited for */
};

/* `layer` has the hash and the size of the file at `path`.  The quote is as of client_upload_quote. */
int client_layer_quote(const struct dsdn *a, const struct dsdn_layer *layer, const char *path,
                       const struct layer_terms *terms, struct quote *q, enum upload_extent *extent,
                       struct dsdn_error *error);
/* client_layer_store sets layer->object and layer->key.  A layer that is stored already costs nothing. */
int client_layer_store(struct dsdn *a, struct dsdn_layer *layer, const char *path,
                       const struct layer_terms *terms, struct dsdn_error *error);
/* client_layer_find does the same if this home has stored it. */
bool client_layer_find(const struct dsdn *a, struct dsdn_layer *layer, const char *path,
                       const struct layer_terms *terms);

struct layer_source {
    struct dsdn_layer *layer;
    const char *path;
};
/* client_layers_store_together stores small layers of workloads so that they share their batches. */
int client_layers_store_together(struct dsdn *a, const struct layer_source *sources, uint32_t cnt,
                                 const struct layer_terms *terms, struct dsdn_error *error);

/* client_layer_save downloads a layer that this key has stored. */
int client_layer_save(struct dsdn *a, const struct dsdn_layer *layer, const char *path, struct dsdn_error *error);

/* The sum of several quotes. */
struct layer_bill {
    struct quote all;
    uint64_t files, objects; /* to upload, and to declare */
};
void client_layer_bill_add(struct layer_bill *bill, const struct quote *q, enum upload_extent extent);
int client_layer_bill(const struct dsdn *a, const struct dsdn_layer *layer, const char *path,
                      const struct layer_terms *terms, struct layer_bill *bill, struct dsdn_error *error);
/* client_layer_afford states the price, or fails with INCOMPLETE if the balance does not cover it. */
int client_layer_afford(const struct dsdn *a, const struct layer_terms *terms, const struct layer_bill *bill,
                        struct dsdn_error *error);

/* client_layer_check fails with INCOMPLETE unless nodes can fetch anybody's public file now and for the next
 * hours.  It warns if its rent ends soon.  `what` is for messages, such as "the base python". */
int client_layer_check(const struct dsdn *a, const struct dsdn_layer *layer, const char *what,
                       struct dsdn_error *error);

/* These download the public file with a row key, which has at most so many bytes, to a path or an empty
 * buffer. */
int client_object_save(struct dsdn *a, const uint8_t object[32], uint64_t most, const char *what,
                       const char *path, struct dsdn_error *error);
int client_object_read(struct dsdn *a, const uint8_t object[32], uint64_t most, const char *what,
                       struct dsdn_buffer *content, struct dsdn_error *error);

#endif
