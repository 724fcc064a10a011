//go:build !race

package cutover

const faultStride = 1
