package settle

const chainsAtOnce = 64 // that are asked about one file
