package settle

const maxParallelChains = 64 // parallel requests for one file
