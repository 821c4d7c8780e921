// The program does a little of all that Go's compiler has a form for, and prints what came of it.
package main

import (
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

func main() {
	loops()
	numbers()
	masks()
	panics()
	stacks()
	atomics()
	goroutines()
	collections()
	defer fmt.Println("never printed")
	os.Exit(7)
}

func loops() {
	total := 0
outer:
	for i := range 100 {
		for j := i; ; j++ {
			switch {
			case j%7 == 0:
				continue outer
			case j > 90:
				break outer
			case j%5 == 0:
				total += j
				fallthrough
			default:
				total -= i
			}
		}
	}
	i := 0
again:
	if i++; i < 10 {
		total += i
		goto again
	}
	fmt.Println("loops", total)
}

func numbers() {
	var sum float64
	var small int8
	for i := int64(-70); i < 70; i++ {
		sum += math.Sqrt(float64(i*i)) / float64(i|1)
		small += int8(i * 3)
		if u := uint32(i); u > math.MaxUint32-5 || i <= 3 && i >= -3 {
			sum -= float64(u)
		}
	}
	fmt.Println("numbers", sum, small, math.MinInt64/divisor(-1), 17%divisor(-5), uint64(1)<<shift(63), -9>>shift(1))
}

// masks are compared with zero, which Go's compiler puts on the left.
func masks() {
	fmt.Println("masks", positive(3, 1), positive(2, 1), positive(-2, -4))
}

//go:noinline
func positive(a, b int) string {
	if a&b > 0 {
		return "yes"
	}
	return "no"
}

//go:noinline
func divisor(d int) int { return d }

//go:noinline
func shift(n uint) uint { return n }

type tree struct {
	left, right *tree
	value       [3]int
}

// panics come from everywhere that the compiler looks for them, and are recovered from.
func panics() {
	var none *tree
	var never *atomic.Uint32
	var any any = "text"
	var table map[string]int
	list := []int{1, 2, 3}
	for i, f := range []func(){
		func() { none.value[1]++ },
		func() { fmt.Println(list[divisor(3)]) },
		func() { fmt.Println(list[divisor(2):divisor(1)]) },
		func() { fmt.Println(1 / divisor(0)) },
		func() { fmt.Println(any.(int)) },
		func() { table["x"] = 1 },
		func() { panic(errors.New("on purpose")) },
		func() { _ = make([]int, divisor(-1)) },
		func() { fmt.Println(never.Load()) },
		func() { never.CompareAndSwap(1, 2) },
	} {
		fmt.Println("panic", i, caught(f))
	}
}

func caught(f func()) (what string) {
	defer func() {
		defer func() { what += "." }()
		what = fmt.Sprint(recover())
	}()
	f()
	return "nothing"
}

// stacks grow, and move, below frames that go on afterwards.
func stacks() {
	var dig func(depth int, above *int) int
	dig = func(depth int, above *int) int {
		var room [64]int
		room[depth%64] = depth
		*above += depth
		if depth == 0 {
			return 0
		}
		below := dig(depth-1, &room[5])
		return below + room[depth%64] + room[5]%3
	}
	results := make(chan int)
	for i := range 3 {
		go func() {
			sum := 0
			results <- dig(1000*(i+1), &sum) + sum
		}()
	}
	fmt.Println("stacks", <-results+<-results+<-results)
}

func atomics() {
	var small atomic.Int32
	var large atomic.Uint64
	var pointer atomic.Pointer[tree]
	var any atomic.Value
	swapped := 0
	for i := range 100 {
		if small.Add(int32(i)) > 1000 && small.CompareAndSwap(small.Load(), -7) {
			swapped++
		}
		large.Or(1 << i)
		pointer.Store(&tree{left: pointer.Load(), value: [3]int{i}})
		any.Store(fmt.Sprint(any.Load())[:3] + "!")
	}
	fmt.Println("atomics", small.Load(), large.Load(), pointer.Swap(nil).left.left.value, any.Load(), swapped)
}

func goroutines() {
	var all sync.WaitGroup
	var lock sync.Mutex
	numbers, stop := make(chan int), make(chan struct{})
	seen := map[int]int{}
	for range 4 {
		all.Go(func() {
			for {
				select {
				case n := <-numbers:
					lock.Lock()
					seen[n%10]++
					lock.Unlock()
				case <-stop:
					return
				}
				runtime.Gosched()
			}
		})
	}
	for i := range 1000 {
		numbers <- i
	}
	close(stop)
	all.Wait()
	timer := time.NewTimer(time.Millisecond)
	select {
	case <-timer.C:
	case <-time.After(time.Hour):
	}
	fmt.Println("goroutines", seen)
}

func collections() {
	var root *tree
	words := strings.Fields(strings.Repeat("the quick brown fox jumps over the lazy dog ", 20))
	sort.Strings(words)
	for i := range 200_000 { // so that garbage is collected
		root = &tree{left: root, value: [3]int{i, len(words[i%len(words)])}}
		if i%100 == 0 {
			root.left = nil
		}
	}
	sum := 0
	for at := root; at != nil; at = at.left {
		sum += at.value[0] + at.value[1]*at.value[2]
	}
	fmt.Println("collections", len(words), words[0], sum)
}
