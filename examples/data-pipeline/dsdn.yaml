type: batch
